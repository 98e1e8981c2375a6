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
    private let divergedHistories: [String]

    /// Nil if the files are not a backup.
    init?<Source: FileSystem & ~Copyable>(
        last: Zxid, snapshots: borrowing Source, logs: borrowing Source
    ) throws(StorageError) {
        guard let remark = try SelfContainedMark.remark(in: snapshots) else { return nil }
        (state, self.last) = (State(rawValue: remark) ?? .unknown, last)
        time = try LogCursor.time(of: last, in: logs)
        divergedHistories = BackupFolder.diverged(beside: snapshots.directory)
    }

    /// Asks the server whose files are about to be copied.
    ///
    /// - Returns: its state, provided that the copy reaches `applied`.
    static func state(of server: ServerDirectories) async throws(StorageError) -> (
        state: State, applied: Zxid
    ) {
        let snapshots = try server.snapshots()
        if let remark = try SelfContainedMark.remark(in: PosixFiles(reading: snapshots)) {
            return (State(rawValue: remark) ?? .unknown, .none)
        }
        guard let configuration = server.configuration else {
            return (state(ofFilesIn: snapshots), .none)
        }
        guard let members = configuration.ensemble,
            members.members.count > 1 || configuration.core.reconfigEnabled
        else { return (.inSync, .none) }
        guard let host = configuration.plainHost else {
            let stored = state(ofFilesIn: snapshots)
            return (stored == .outOfSync ? stored : .unknown, .none)
        }
        // The command may run in another container, where the member is not on localhost.
        let own = members.members.filter { $0.id == configuration.core.server }.flatMap(\.addresses)
        for name in [host.name] + own.map(\.host) {
            guard let answer = await FourLetterProbe(host: name, port: host.port).ask("srvr") else {
                continue
            }
            guard answer.contains(/Mode: (leader|follower|observer)/) else { break }
            let zxid = answer.firstMatch(of: /Zxid: 0x(\w+)/).flatMap { Int64($0.1, radix: 16) }
            return (.inSync, try awaitLog(upTo: Zxid(zxid ?? 0), in: snapshots))
        }
        return (.outOfSync, .none)
    }

    /// What the files alone reveal. A recovering member knows that it may lack acknowledged writes.
    private static func state(ofFilesIn directory: String) -> State {
        let names = Files.names(in: directory) ?? []
        if names.contains(RecoveringFile.name), !StandaloneInterlude.isStandalone(names) {
            return .outOfSync
        }
        return names.contains(EpochFiles.names[0]) ? .unknown : .inSync
    }

    private static let maximumLogLag = Duration.seconds(3)

    /// Gives a member's log time to reach its tree. Its stored commit point shows that.
    ///
    /// - Returns: the zxid that a copy must reach; `none` for Apache's files, which have no commit point.
    private static func awaitLog(upTo applied: Zxid, in directory: String) throws(StorageError)
        -> Zxid
    {
        let deadline = ContinuousClock.now + maximumLogLag
        while !applied.beginsEpoch,
            let stored = try LineageFile.load(last: .zero, in: PosixFiles(reading: directory))
        {
            if stored.committed >= applied || .now > deadline { return applied }
            Clock.sleep(milliseconds: 20)
        }
        return .none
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

    /// Warns on standard error if the backup may lack writes from before it was taken.
    func warn() {
        for directory in divergedHistories {
            writeToStandardError(
                "aviary: warning: the ensemble was restored or replaced while this backup ran; its earlier "
                    + "data is in \(directory)\n")
        }
        guard state == .outOfSync else { return }
        writeToStandardError(
            "aviary: warning: the backup's member was not in sync with a "
                + "quorum, so writes after its last transaction, \(last)\(time.map { " of \($0.text)" } ?? ""), "
                + "may be missing\n")
    }
}
