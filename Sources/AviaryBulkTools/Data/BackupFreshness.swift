import AviaryClient
import AviaryCommandLine
import AviaryConfiguration
import AviaryCore
import AviaryStorage
import AviarySystem
import AviaryText
import AviaryWire
import Zab

/// Whether a backup had the ensemble's latest writes when it was taken.
struct BackupFreshness {
    /// The raw values are stored in the backup.
    enum State: String {
        case inSync = "Its server was in sync."
        case outOfSync = "Its member was not in sync with a quorum."
        case unknown = "It is not known whether its member was in sync."
    }

    let state: State
    private let last: Zxid
    /// Nil if the last transaction is only in a snapshot.
    private let time: Timestamp?
    private let directory: String

    /// Nil if the files are not a backup.
    init?<Source: FileSystem & ~Copyable>(
        last: Zxid, snapshots: borrowing Source, logs: borrowing Source
    ) throws(StorageError) {
        guard let remark = try SelfContainedMark.remark(in: snapshots) else { return nil }
        (state, self.last) = (State(rawValue: remark) ?? .unknown, last)
        time = try LogCursor.time(of: last, in: logs)
        directory = snapshots.directory
    }

    /// Asks the server whose files are about to be copied.
    ///
    /// - Returns: its state, provided that the copy reaches `applied`.
    static func state(of server: ServerDirectories) async throws(StorageError) -> (
        state: State, applied: Zxid
    ) {
        let files = try PosixFiles(reading: server.snapshots())
        let kind = try DirectoryKind(of: files, logs: PosixFiles(reading: server.logs()))
        if kind == .backup || kind == .restored {
            let remark = try SelfContainedMark.remark(in: files)
            return (remark.flatMap(State.init) ?? .unknown, .none)
        }

        // A recovering member knows that it may lack acknowledged writes.
        let isRecovering = try files.contains(RecoveringFile.name) && kind == .member
        let stored: State = isRecovering ? .outOfSync : kind.isMember ? .unknown : .inSync
        guard let configuration = server.configuration else { return (stored, .none) }

        let isRunning = SetAside.isInUse(files.directory)
        guard let members = configuration.ensemble,
            members.members.count > 1 || configuration.core.reconfigEnabled
        else {
            // Its files are all that there is, unless some have just been deleted.
            let answer = isRunning && !kind.isMember ? await status(of: configuration) : nil
            return (.inSync, answer?.zxid.flatMap { $0.beginsEpoch ? nil : $0 } ?? .none)
        }

        guard let answer = await status(of: configuration) else {
            // Apache's server takes no lock, so only its closed port shows that it is stopped.
            let isStopped = !isRunning && (kind == .member || configuration.plainHost != nil)
            return (isStopped || isRecovering ? .outOfSync : .unknown, .none)
        }
        guard answer.mode == .leader || answer.mode?.isLearner == true else {
            return (.outOfSync, .none)
        }
        guard kind == .member else { return (.inSync, .none) }
        return (.inSync, try awaitLog(upTo: answer.zxid ?? .zero, in: files.directory))
    }

    /// The server's answer to `srvr`; nil if it gives none, or has no plaintext port.
    private static func status(of configuration: ServerConfiguration) async -> ServerSummary? {
        guard let host = configuration.plainHost else { return nil }

        // The command may run in another container, where the member is not on localhost.
        let own = configuration.ensemble?.member(configuration.core.server)?.addresses ?? []
        for name in [host.name] + own.map(\.host) {
            let answer = await FourLetterProbe(host: name, port: host.port).ask("srvr")
            if let answer, !answer.isEmpty { return ServerSummary(answer) }
        }
        return nil
    }

    private static let maximumLogLag = Duration.seconds(3)

    /// Gives a member's log time to reach its tree. Its stored commit point shows that.
    ///
    /// - Returns: the zxid that a copy must reach; `none` if the epoch has no transaction yet.
    private static func awaitLog(upTo applied: Zxid, in directory: String) throws(StorageError)
        -> Zxid
    {
        if applied.beginsEpoch { return .none }
        let deadline = ContinuousClock.now + maximumLogLag
        while .now < deadline,
            try LineageFile.load(last: .zero, in: PosixFiles(reading: directory))?.committed
                ?? .zero
                < applied
        {
            Clock.sleep(milliseconds: 20)
        }
        return applied
    }

    /// The line for a command's report.
    var line: String {
        let word = state == .inSync ? "yes" : state == .outOfSync ? "NO" : "unknown"
        return "  in sync    \(word)"
            + (time.map { "; the last transaction is of \($0.text)" } ?? "")
    }

    func json(withTime: Bool = true) -> JSONObject {
        let isInSync: Bool? = state == .unknown ? nil : state == .inSync
        return ["inSync": isInSync ?? JSONObject.null, "lastTime": withTime ? time?.text : nil]
    }

    /// Warns on standard error if these files began after the ensemble had lost or given up its data.
    static func warnOfDivergence(beside snapshots: String) {
        for directory in BackupFolder.diverged(beside: snapshots) {
            writeToStandardError(
                "aviary: warning: the ensemble was restored or replaced while this backup ran; its earlier "
                    + "data is in \(directory)\n")
        }
    }

    /// Warns on standard error if the backup may lack writes from before it was taken.
    func warn() {
        Self.warnOfDivergence(beside: directory)
        guard state == .outOfSync else { return }
        writeToStandardError(
            "aviary: warning: the backup's member was not in sync with a "
                + "quorum, so writes after its last transaction, \(last)\(time.map { " of \($0.text)" } ?? ""), "
                + "may be missing\n")
    }
}
