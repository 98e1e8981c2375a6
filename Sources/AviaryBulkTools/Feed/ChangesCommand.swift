import ArgumentParser
import AviaryCommandLine
import AviaryStorage
import AviarySystem
import AviaryWire
import NIOCore

struct ChangesCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "changes",
        abstract: "Print every change under a path, and resume without missing one.",
        discussion: """
            Prints JSON lines: without a cursor, first the subtree's nodes; then each committed \
            transaction that changes it, with its values and a cursor. A progress mark follows \
            every second, except on a terminal. If a member fails, the command continues on \
            another, so name them all in --server.

            The cursor file is written after the lines that it covers, so a restart may repeat \
            lines, but never skips one. It records the path, and is refused for another.

            The caller must be an administrator, or have a grant for the path in zoo.cfg.

            Examples:
              aviary changes /app --auth digest:super:secret
              aviary changes /app --cursor-file app.cursor --client-dir orders/clients/admin

            Exit status: 0 with --once, all changes were printed; 1 the cursor has expired or \
            diverged, so start again without it; 2 wrong usage, a malformed cursor, no permission, \
            no first stream within the session timeout, or a file could not be read or written. \
            After a first stream, it waits out any outage, unless a member refuses the cursor and \
            no other serves it. The error then names the members that did not confirm it.
            """)

    @Argument(
        help: ArgumentHelp("The subtree, which need not exist.", valueName: "path"),
        transform: PathArgument.init)
    var top: PathArgument

    @Option(
        help: ArgumentHelp(
            "Resume after the cursor in this file, if it exists, and keep it up to date.",
            valueName: "file"), completion: .file())
    var cursorFile: String?

    @Option(help: ArgumentHelp("Resume after this cursor.", valueName: "cursor"))
    var after: String?

    @Flag(help: "Exit once everything that the member has committed is printed.")
    var once = false

    @OptionGroup var connection: AuthenticatedServers

    func validate() throws {
        if after != nil, cursorFile != nil {
            throw ValidationError("Only one of --after and --cursor-file.")
        }
    }

    func run() async throws {
        let query = FeedQuery(path: top.path.description)
        let follower = try FeedFollower(connection, query)
        do {
            let printer = try Printer(
                query, after: try cursor(), file: cursorFile, stopsWhenCurrent: once)
            try await follower.follow(printer, patience: connection.servers.sessionTimeout.duration)
        } catch let error as FeedError {
            Output().write(error.line)
            let reason = "\(error.kind.rawValue): \(error.message)"
            throw [.expired, .diverged].contains(error.kind)
                ? ToolExit.found(reason) : ToolExit.unusable(reason)
        } catch let error as StorageError {
            throw ToolExit.unusable(error.message)
        } catch is FeedFollower.Unreachable {
            throw ToolExit.unusable("giving up, since no server has served the stream")
        }
    }

    private func cursor() throws -> FeedCursor? {
        let path = top.path.description
        guard let cursorFile, let text = try FileText.read(cursorFile) else {
            return try FeedQuery(path: path, after: after).cursor()
        }
        let words = text.split(whereSeparator: \.isWhitespace).map(String.init)
        guard words.count == 1, FeedQuery.cursor(in: words[0]) != nil else {
            throw FeedError(
                .malformed,
                "\(cursorFile) does not hold a cursor; delete it to start again with the tree")
        }
        return try FeedQuery(path: path, after: words[0]).cursor()
    }

    private final class Printer: FeedConsumer {
        /// Each save syncs the disk, so a busy stream is not saved more often than this.
        private static let saveInterval = Duration.milliseconds(200)

        private(set) var cursor: FeedCursor?
        private let query: FeedQuery
        /// The cursor file's directory, and its name there.
        private var files: PosixFiles?
        private let fileName: String
        private let stopsWhenCurrent: Bool
        private let showsProgress = !Descriptor.standardOutput.isTerminal
        private let output = Output()
        private var pending: [UInt8] = []
        private var saved: (cursor: FeedCursor?, at: ContinuousClock.Instant)
        private var hasHadProblem = false

        init(_ query: FeedQuery, after cursor: FeedCursor?, file: String?, stopsWhenCurrent: Bool)
            throws
        {
            self.query = query
            self.cursor = cursor
            fileName = String(file?.split(separator: "/").last ?? "")
            if let file { files = try PosixFiles(reading: file.dropLast(fileName.count) + ".") }
            self.stopsWhenCurrent = stopsWhenCurrent
            saved = (cursor, .now - Self.saveInterval)
        }

        func take(_ message: FeedDecoder.Message, from connection: WordConnection) -> Bool {
            switch message {
            case .change(let line, let next):
                pending.append(line.readableBytesSpan)
                cursor = next ?? cursor
            case .reset(let line): pending.append(line.readableBytesSpan)
            case .progress(let line, let mark):
                let isLast = stopsWhenCurrent && mark.isCurrent
                if showsProgress || isLast { pending.append(line.readableBytesSpan) }
                cursor = mark.cursor ?? cursor
                return !isLast
            case .snapshot, .entries, .error: break
            }
            return true
        }

        func pause(hasEnded: Bool) throws {
            output.write(pending)
            pending.removeAll(keepingCapacity: true)
            try output.finish()
            guard let cursor, cursor != saved.cursor,
                hasEnded || saved.at + Self.saveInterval <= .now
            else { return }
            try files?.replace(fileName, with: query.record(cursor) + "\n")
            saved = (cursor, .now)
        }

        func report(_ event: String, _ text: String) {
            hasHadProblem = hasHadProblem || event != "connected"
            if hasHadProblem { writeToStandardError("aviary: \(text)\n") }
        }
    }
}
