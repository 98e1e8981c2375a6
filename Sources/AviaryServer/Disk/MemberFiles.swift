import AviaryConfiguration
import AviaryCore
import AviaryStorage
import AviarySystem
import AviaryWire
import Zab

/// Files that only an ensemble's member needs.
struct MemberFiles: ~Copyable, Sendable {
    private var epochFiles: PosixFiles
    /// The copy of the membership beside the `zoo.cfg`; nil if the members cannot change, or there
    /// is no `zoo.cfg`.
    private var membershipFiles: MembershipFiles?
    private var state: MemberState
    let history: HistoryFiles

    init(
        _ state: MemberState, epochFiles: consuming PosixFiles,
        membershipFiles: consuming MembershipFiles?, logDirectory: String
    ) {
        self.state = state
        self.membershipFiles = membershipFiles
        history = HistoryFiles(logDirectory: logDirectory)
        self.epochFiles = epochFiles
    }

    var isDamaged: Bool { state.repair != nil }

    mutating func saveEpochs(accepted: Int64, current: Int64) throws(StorageError) {
        try EpochFiles.save(accepted: accepted, current: current, in: &epochFiles)
    }

    mutating func quarantine(in store: inout SnapshotStore<PosixFiles>) throws(StorageError)
        -> ReplacedFiles?
    {
        try state.quarantine(in: &store)
    }

    mutating func noteEnsembleExists() throws(StorageError) {
        try RecoveringFile.noteEnsembleExists(in: &epochFiles)
    }

    mutating func finishRecovery() throws(StorageError) {
        try state.finishRecovery(in: &epochFiles)
    }

    mutating func save(_ summary: LogSummary) throws(StorageError) {
        try state.save(summary, in: &epochFiles)
    }

    mutating func save(_ membership: Membership) throws(StorageError) {
        try state.save(membership, in: &epochFiles)
    }

    mutating func save(supporters: [ServerID]) throws(StorageError) {
        try ServerListFile.supporters.save(supporters, in: &epochFiles)
    }

    mutating func save(leaderVoters: [ServerID]) throws(StorageError) {
        try state.save(leaderVoters: leaderVoters, in: &epochFiles)
    }

    func checkSameEnsemble() throws(StorageError) { try state.checkSameEnsemble() }

    /// Writes a copy of the membership beside the `zoo.cfg`, where Apache's server and earlier
    /// Aviary releases read it.
    mutating func mirror(_ membership: Membership) throws(StorageError) {
        try membershipFiles?.save(membership)
    }

    mutating func note(committed zxid: Zxid, isDurable: Bool = false) throws(StorageError) {
        try LineageFile.note(committed: zxid, in: &epochFiles)
        if isDurable { try epochFiles.sync(LineageFile.name) }
    }

    /// Makes the next `note` open the file by its name.
    mutating func closeLineage() throws(StorageError) { try epochFiles.close(LineageFile.name) }

    /// See `TransactionLog.enterEpoch`.
    mutating func enterEpoch(
        of zxid: Zxid, _ log: inout TransactionLog<PosixFiles>
    ) throws(StorageError) {
        try log.enterEpoch(of: zxid, announcingIn: &epochFiles)
    }

    /// Rebuilds the tree from the snapshots and the log.
    func recoverTree(
        from snapshots: inout SnapshotStore<PosixFiles>
    ) throws(StorageError) -> DataTree {
        try state.recoverTree(from: &snapshots)
    }
}
