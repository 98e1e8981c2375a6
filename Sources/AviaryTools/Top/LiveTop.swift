import AviaryLoad
import AviarySystem
import AviaryText
import NIOPosix
import UnixSignals

/// Runs `aviary top` on the terminal's alternate screen.
struct LiveTop {
    private enum Event: Sendable {
        case polled(LoadPoller.Answers)
        case key(Character)
        case resized
        case quit(status: Int32)
    }

    private static let interval = Duration.seconds(2)
    private static let pollsPerSurvey = 15
    private static let help =
        "a all  c client  h host  i id  t tenant  p path  o op  l slow  s sort  q quit"
    private static let tables: [Character: [LoadRanking.Grouping]] = [
        "a": TopView.overview, "c": [.client], "h": [.host], "i": [.identity], "t": [.tenant],
        "p": [.path], "o": [.operation], "l": [],
    ]

    let poller: LoadPoller
    var view: TopView
    var answers: LoadPoller.Answers
    let terminal = Terminal()

    /// Exits the process when the user quits, because a thread is blocked reading a key.
    consuming func run() async {
        let events = await Self.events(poller)
        terminal.enterRawMode()
        drawOnTerminal("\u{1b}[?1049h\u{1b}[?25l")
        draw()
        for await event in events {
            switch event {
            case .polled(let latest): answers = latest
            case .key("s"):
                view.measure =
                    LoadRanking.Measure.allCases.drop { [view] in $0 != view.measure }.dropFirst()
                    .first ?? .work
            case .key(let key): view.groupings = Self.tables[key] ?? view.groupings
            case .resized: break
            case .quit(let status):
                drawOnTerminal("\u{1b}[?25h\u{1b}[?1049l")
                terminal.leaveRawMode()
                OwnProcess.exit(status)
            }
            draw()
        }
    }

    private static func events(_ first: LoadPoller) async -> AsyncStream<Event> {
        let (events, sink) = AsyncStream.makeStream(of: Event.self)
        let signals = await UnixSignalsSequence(trapping: .sigwinch, .sigint, .sigterm, .sighup)
        Task {
            for await signal in signals {
                sink.yield(signal == .sigwinch ? .resized : .quit(status: 128 + signal.rawValue))
            }
        }
        Task {
            var poller = first
            for count in 1... {
                try await Task.sleep(for: interval)
                if count.isMultiple(of: pollsPerSurvey) { poller = await poller.refreshed() }
                sink.yield(.polled(await poller.poll()))
            }
        }
        NIOThreadPool.singleton.submit { _ in
            // Ctrl-C and Ctrl-D arrive as bytes in raw mode.
            while let byte = try? Descriptor.standardInput.read(upTo: 1).first,
                !"q\u{3}\u{4}".utf8.contains(byte)
            {
                sink.yield(.key(Character(Unicode.Scalar(byte))))
            }
            sink.yield(.quit(status: 0))
        }
        return events
    }

    private static func clipped(_ line: String, to columns: Int) -> String {
        DisplayWidth.of(line) <= columns
            ? line : DisplayWidth.prefix(line, columns: columns - 1) + "…"
    }

    private func draw() {
        let (rows, columns) = terminal.size
        var fitted = view
        let tableCount = view.groupings.count > 1 ? view.groupings.count + 1 : 1
        fitted.limit = min(view.limit, max(1, (rows - 4) / tableCount - 2))
        fitted.columns = columns
        var lines = fitted.lines(of: fitted.summary(of: answers))
        while lines.count >= rows, fitted.limit > 1 {
            fitted.limit -= 1
            lines = fitted.lines(of: fitted.summary(of: answers))
        }
        let body = lines.prefix(max(1, rows - 1)).map {
            "\u{1b}[2K\(Self.clipped($0, to: columns))\r\n"
        }.joined()
        drawOnTerminal(
            "\u{1b}[H\(body)\u{1b}[J\u{1b}[\(rows);1H\(Self.help.prefix(max(0, columns - 1)))")
    }
}
