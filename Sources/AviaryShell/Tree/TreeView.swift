import AviaryBulkTools
import AviaryClient
import AviaryCommandLine
import AviarySystem
import AviaryText
import UnixSignals

/// An interactive tree on a terminal: keys open and close nodes, and changes appear live.
@ShellActor
final class TreeView {
    private static let help = "→ open  ← close  q end"
    /// The minimum interval between refreshes of a constantly changing tree.
    private static let minimumPause = Duration.milliseconds(40)
    private static let maximumPause = Duration.seconds(1)

    private let servers: ServerOptions
    private let reader: TreeReader
    private let terminal = Terminal()
    private let input = StandardInput()
    private let jobs = BackgroundJobs()
    private let output = Output()
    /// Set once the terminal has been restored.
    private var isOver = false
    /// A status message that explains why the display may be stale; nil if there is no problem.
    private var trouble: String?

    private var lines: [OpenTree.Line] = []
    private var selected = 0
    /// The index of the line at the top of the screen.
    private var first = 0

    init(_ servers: ServerOptions, _ reader: TreeReader) {
        self.servers = servers
        self.reader = reader
    }

    /// Returns when the user quits.
    /// - Parameter zk: the first session. New sessions are opened if it expires.
    func run(_ zk: ZooKeeper) async {
        // Trap signals before changing the terminal, so that it is always restored.
        let signals = await UnixSignalsSequence(trapping: .sigwinch, .sigint, .sigterm, .sighup)
        terminal.enterRawMode()
        // Switch to the alternate screen, and hide the cursor.
        drawOnTerminal("\u{1b}[?1049h\u{1b}[?25l")
        await jobs.run { [self] in
            jobs.start { await self.obey(signals) }
            jobs.start { await self.follow(zk) }
            await obeyKeys()
            // Restore the terminal first: closing the session is slow if no server is reachable.
            leave()
        }
    }

    private func leave() {
        isOver = true
        drawOnTerminal("\u{1b}[?25h\u{1b}[?1049l")
        terminal.leaveRawMode()
    }

    private func obey(_ signals: UnixSignalsSequence) async {
        for await signal in signals {
            if signal == .sigwinch {
                draw()
                continue
            }
            leave()
            // Exit directly, because a thread is blocked reading a key. The session owns nothing
            // that needs cleanup.
            OwnProcess.exit(128 + signal.rawValue)
        }
    }

    // MARK: Following

    private func follow(_ zk: ZooKeeper) async {
        await followOnce(zk)
        while !Task.isCancelled {
            do {
                try await Task.sleep(for: Self.maximumPause)
                try await servers.withSession { zk in await followOnce(zk) }
            } catch {
                showStatus("\(error)")
            }
        }
    }

    /// Returns at the end of the session.
    private func followOnce(_ zk: ZooKeeper) async {
        let watches = TreeWatches(jobs)
        reader.watches = watches
        jobs.start { [weak self] in
            for await state in zk.states {
                self?.showStatus(
                    state.isConnected ? nil : "no connection; showing the last known state")
            }
        }
        watches.mark([reader.tree.top])
        watches.mark(reader.tree.nodes.keys)
        for await _ in watches.wakes {
            let due = watches.takeDue()
            let start = ContinuousClock.now
            do throws(ClientError) {
                try await reader.read(due, zk)
            } catch {
                if error.code != .connectionLost { return }
                // Read these nodes again; the retried requests wait until the client has
                // reconnected.
                watches.mark(due)
            }
            draw()
            // Listing many children is expensive for the server, so spend only a fifth of the time
            // reading.
            let pause = (ContinuousClock.now - start) * 4
            do {
                try await Task.sleep(for: min(max(pause, Self.minimumPause), Self.maximumPause))
            } catch {
                return
            }
        }
    }

    private func showStatus(_ trouble: String?) {
        self.trouble = trouble
        draw()
    }

    // MARK: Keys

    private func obeyKeys() async {
        var decoder = KeyDecoder()
        while let bytes = await input.read() {
            for key in decoder.decode(bytes) {
                switch key {
                case .character("q"), .interrupt, .endOfInput: return
                default: obey(key)
                }
            }
            draw()
        }
    }

    private func obey(_ key: Key) {
        let page = max(1, terminal.size.rows - 2)
        switch key {
        case .up: select(selected - 1)
        case .down: select(selected + 1)
        case .pageUp: select(selected - page)
        case .pageDown: select(selected + page)
        case .home: select(0)
        case .end: select(lines.count - 1)
        case .right: open()
        case .left: close()
        case .enter: isOpen ? close() : open()
        default: return
        }
        updateLines()
    }

    private func select(_ index: Int) {
        selected = max(0, min(index, lines.count - 1))
    }

    private var isOpen: Bool {
        guard lines.indices.contains(selected) else { return false }
        if case .node(_, isOpen: true) = lines[selected].content { return true }
        return false
    }

    private func open() {
        guard lines.indices.contains(selected) else { return }
        let line = lines[selected]
        switch line.content {
        case .node(_, isOpen: true): return
        case .node: reader.tree.open(line.path)
        case .more:
            reader.tree.extend(line.path)
            // Select the last shown child; the newly shown children appear below it.
            select(selected - 1)
        }
        reader.watches?.mark([line.path])
    }

    /// Closes the selected node, or selects its parent if it is already closed.
    private func close() {
        guard lines.indices.contains(selected) else { return }
        let line = lines[selected]
        if isOpen && line.hasChildren {
            reader.tree.close(line.path)
        } else if let parent = lines[..<selected].lastIndex(where: { $0.level < line.level }) {
            select(parent)
        }
    }

    // MARK: The screen

    /// Keeps the selection. If its line is gone, selects the nearest remaining line above.
    private func updateLines() {
        let old = lines
        lines = reader.tree.lines
        if old.isEmpty { return }
        let places = Dictionary(
            lines.enumerated().map { ($1.id, $0) }, uniquingKeysWith: { first, _ in first })
        select(old[...selected].reversed().lazy.compactMap { places[$0.id] }.first ?? 0)
    }

    private func draw() {
        if isOver { return }
        updateLines()
        let (rows, columns) = terminal.size
        let available = max(1, rows - 1)
        first = max(min(first, selected, max(0, lines.count - available)), selected - available + 1)
        var text = "\u{1b}[H"
        for index in first..<min(first + available, lines.count) {
            text += shown(lines[index], isSelected: index == selected, columns) + "\u{1b}[K\n"
        }
        drawOnTerminal(
            text + "\u{1b}[J" + "\u{1b}[\(rows)H" + TerminalText.escaped(status(columns))
                + "\u{1b}[K")
    }

    private func shown(_ line: OpenTree.Line, isSelected: Bool, _ columns: Int) -> String {
        let name = line.indent + line.marker + line.name(below: reader.tree.top)
        let head = DisplayWidth.prefix(name, columns: columns)
        let left = columns - DisplayWidth.of(head)
        let tail = DisplayWidth.prefix(line.details.map { "  " + $0 }.joined(), columns: left)
        let text = TerminalText.escaped(
            head + (isSelected ? String(tail) : output.dim(String(tail))))
        return isSelected ? "\u{1b}[7m\(text)\u{1b}[0m" : text
    }

    private func status(_ columns: Int) -> String {
        var text = trouble ?? "there is no \(reader.tree.top.shown) yet"
        if trouble == nil, lines.indices.contains(selected) {
            text = lines[selected].path.shown
            if case .node(let node, _) = lines[selected].content, let stat = node.stat {
                text += "  version \(stat.version)"
                if stat.isEphemeral { text += "  of session \(SessionID(stat.ephemeralOwner))" }
            }
        }
        let available = columns - DisplayWidth.of(Self.help) - 3
        let head = DisplayWidth.prefix(text, columns: max(0, available))
        let gap = String(repeating: " ", count: max(0, available - DisplayWidth.of(head)) + 2)
        return output.dim(String(DisplayWidth.prefix(head + gap + Self.help, columns: columns - 1)))
    }
}

extension OpenTree.Line {
    fileprivate struct ID: Hashable {
        let path: Path
        let isNode: Bool
    }

    fileprivate var id: ID {
        if case .node = content {
            ID(path: path, isNode: true)
        } else {
            ID(path: path, isNode: false)
        }
    }

    fileprivate var hasChildren: Bool {
        if case .node(let node, _) = content { node.childCount > 0 } else { false }
    }
}
