import AviaryClient
import AviaryCommandLine
import AviaryText

/// The equivalent of zkCli.sh: runs one command or reads many, and prints their results.
@ShellActor
final class Shell {
    struct Settings: Sendable {
        var connectString = "localhost:2181"
        var timeoutMilliseconds = 30_000
        var allowsReadOnly = false
        var waitsForConnection = false
        var tls: ClientTLS?
        var sasl = SASLLogin.anonymous
        var credentials: [AuthCredential] = []
        var form = Form.plain
        var isQuiet = false
        var isInteractive = false

        /// The session timeout, capped at five seconds without -waitforconnection.
        var connectionTimeout: Duration {
            let given = Duration.milliseconds(timeoutMilliseconds)
            return waitsForConnection ? given : min(given, .seconds(5))
        }
    }

    let settings: Settings
    let console: Console
    let jobs = BackgroundJobs()
    var session: ShellSession?
    /// The output format of the current command.
    private(set) var form: Form {
        didSet { console.isJSON = form == .json }
    }
    var printsWatches = true
    /// Set when the shell is exiting: it prints no more events and reads no more input.
    var isOver = false
    private(set) var history = ShellHistory()
    private(set) var exitCode: Int32 = 0
    /// The editor for asking the user to confirm; nil if the shell is not interactive.
    var input: LineEditor?

    nonisolated init(_ settings: Settings) {
        self.settings = settings
        console = Console(isJSON: settings.form == .json)
        form = settings.form
    }

    // MARK: Commands

    /// Runs one command, given in words, and returns the exit code.
    func run(words: [String]) async -> Int32 {
        await jobs.run { [self] in
            await perform(words)
            await end()
            return exitCode
        }
    }

    /// Runs commands until there are no more, and returns the exit code of the last command.
    func run(lines: some LineSource) async -> Int32 {
        await jobs.run { [self] in
            do throws(ShellError) {
                try connect(settings.connectString)
            } catch {
                fail(error)
                isOver = true
            }
            while !isOver, let line = await lines.next(prompt: { self.prompt }) {
                let words = CommandWords.split(line)
                if words.isEmpty { continue }
                history.begin(line)
                await perform(words)
                history.end()
                console.flush()
            }
            await end()
            return exitCode
        }
    }

    private func perform(_ words: [String]) async {
        do throws(ShellError) {
            try await execute(words)
            // 'quit' keeps the exit code of the previous command.
            if !isOver { exitCode = 0 }
        } catch {
            fail(error)
        }
        form = settings.form
    }

    func execute(_ words: [String]) async throws(ShellError) {
        guard let command = Command.named(words[0]) else { throw unknownCommand(words[0]) }
        if words.dropFirst() == ["--help"] {
            try await execute(["help", command.name])
            return
        }
        let invocation = try Invocation(command, words[1...])
        if let form = invocation.form { self.form = form }
        warnOfIgnoredArguments(invocation)
        if command.needsConnection {
            if session == nil && !settings.isInteractive { try connect(settings.connectString) }
            guard let session, !session.state.isFinal else {
                form == .json ? console.error("Not connected") : console.line("Not connected")
                return
            }
            try await session.waitForConnection()
        }
        try await command.run(self, invocation)
    }

    private func fail(_ error: ShellError) {
        exitCode = error.exitCode
        console.error(error.message) { json in
            json.add("exitStatus", error.exitCode)
            if let code = error.code {
                json.add("error", "\(code)")
                json.add("code", code.rawValue)
            }
            if let path = error.path { json.add("path", path) }
        }
        if error.code == .systemError, form != .json {
            console.error("Hint: \(ZooKeeperError.limitHint).")
        }
    }

    /// Reruns an earlier line, which replaces the redo command in the history.
    func redo(_ number: Int) async throws(ShellError) {
        guard let line = history[number] else { throw ShellError("Command index out of range") }
        let words = CommandWords.split(line)
        if words.first == "redo" { throw ShellError("No redoing redos") }
        history.replaceCurrent(line)
        try await execute(words)
    }

    // MARK: The session

    func connect(_ connectString: String) throws(ShellError) {
        session = try ShellSession(connectString, self)
        session?.start()
    }

    func end() async {
        isOver = true
        console.flush()
        await session?.close()
        session = nil
        if !console.finish() && exitCode == 0 { exitCode = 1 }
    }

    /// Sends a request, and converts a failure to a `ShellError`.
    func ask<Reply: Sendable>(
        _ request: Request<Reply>, timeout: Duration? = nil
    ) async throws(ShellError) -> Reply {
        do throws(ClientError) {
            let reply = try await client.submit(request, timeout: timeout).value
            // Let events that arrived before the reply be printed first.
            await Task.yield()
            return reply
        } catch {
            throw ShellError(error)
        }
    }

    /// The session's client. Only for commands that need a connection.
    var client: ZooKeeper {
        guard let session else { preconditionFailure("a command without a session") }
        return session.zk
    }

    var watches: ShellWatches {
        guard let session else { preconditionFailure("a command without a session") }
        return session.watches
    }

    private var prompt: String {
        guard let session else { return "[zk: (NOT_CONNECTED) \(history.count)] " }
        let server = session.zk.connectedServer ?? ConnectString.shown(session.connectString)
        return "[zk: \(server)(\(session.stateName)) \(history.count)] "
    }

    // MARK: Printing

    func answer(_ answer: Answer) {
        switch form {
        case .plain: printPlain(answer)
        case .json: printJSON(answer)
        case .table: printTable(answer)
        }
    }

    func interject(_ print: () -> Void) {
        if !isOver { console.interject(print) }
    }

    /// An event of the session or of a watch, as ZooKeeper's shell prints it.
    func printEvent(state: String, type: String, path: Path?, zxid: Int64) {
        guard printsWatches else { return }
        switch settings.form {
        case .plain:
            if settings.isQuiet && path == nil { return }
            console.line("\nWATCHER::")
            console.line(
                "\nWatchedEvent state:\(state) type:\(type) "
                    + "path:\(path?.description ?? "null") zxid: \(zxid)")
        case .json:
            guard let path else { return }
            console.json { json in
                json.beginObject()
                json.add("event", type)
                json.add("path", path)
                json.add("zxid", zxid)
                json.endObject()
            }
        case .table:
            guard let path else { return }
            let number = PlainForm.hexadecimal(Zxid(zxid))
            console.line("\(console.good(type))  \(path.shown)  zxid \(number)")
        }
    }
}

/// The lines that were typed, by their numbers.
struct ShellHistory {
    private var lines: [String] = []
    private var isOpen = false

    /// How many commands were run.
    var count: Int { lines.count - (isOpen ? 1 : 0) }

    mutating func begin(_ line: String) {
        lines.append(line)
        isOpen = true
    }

    mutating func end() { isOpen = false }

    mutating func replaceCurrent(_ line: String) {
        if let last = lines.indices.last { lines[last] = line }
    }

    subscript(_ number: Int) -> String? {
        number >= 0 && number < count ? lines[number] : nil
    }

    /// The last eleven lines, formatted as zkCli.sh lists them.
    var recent: [String] {
        lines.indices.suffix(11).map { "\($0) - \(lines[$0])" }
    }
}
