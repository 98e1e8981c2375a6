package import AviaryCore
package import AviaryWire
package import Zab

/// Keeps a running member's metadata files, such as its lineage and membership, up to date. Shared
/// by the server and the simulator.
package struct MemberState: Sendable {
    private var membership: StoredMembership
    private var history: HistoryID?
    /// The repair in progress; nil unless damaged files are being replaced.
    package private(set) var repair: Repair?
    private let settings: MemberStartup.Settings

    init(
        membership: StoredMembership, history: HistoryID?, repair: Repair?,
        settings: MemberStartup.Settings
    ) {
        self.membership = membership
        self.history = history
        self.repair = repair
        self.settings = settings
    }

    /// Moves damaged files aside, if not already done.
    ///
    /// - Returns: where the damaged files are now.
    package mutating func quarantine<Files: FileSystem & ~Copyable>(
        in store: inout SnapshotStore<Files>
    ) throws(StorageError) -> ReplacedFiles? {
        try repair?.begin(in: &store)
    }

    /// To be called once a member with a marker has entered its leader's epoch.
    package mutating func finishRecovery<Files: FileSystem & ~Copyable>(in files: inout Files)
        throws(StorageError)
    {
        // A member that started damaged has not removed these yet.
        try files.removeFiles(lasting: .untilMemberStarts)
        try files.removeFiles(lasting: .untilEpochIsEntered)
        repair = nil
    }

    /// Saves the lineage, and then the history id. Because of this order, a history id without a
    /// lineage file means that the lineage file was lost.
    package mutating func save<Files: FileSystem & ~Copyable>(
        _ summary: LogSummary, in files: inout Files
    )
        throws(StorageError)
    {
        try LineageFile.save(summary, in: &files)
        guard summary.history != history else { return }
        if let id = summary.history {
            try HistoryFile.save(id, in: &files)
        } else {
            try files.removeDurably([HistoryFile.name])
        }
        history = summary.history
    }

    /// Repeats the startup's check of `zoo.cfg`, for a member that learns of its removal only later.
    package func checkSameEnsemble() throws(StorageError) {
        try membership.checkSameEnsemble(as: settings.listed.committed, of: settings.server)
    }

    package mutating func save<Files: FileSystem & ~Copyable>(
        _ members: Membership, in files: inout Files
    )
        throws(StorageError)
    {
        membership.update(committed: members.committed, proposed: members.proposed)
        try membership.save(to: &files)
    }

    package func save<Files: FileSystem & ~Copyable>(
        leaderVoters: [ServerID], in files: inout Files
    ) throws(StorageError) {
        try ServerListFile.leaderVoters.save(leaderVoters, in: &files)
        try LeaderList.retireEditedList(for: membership, in: &files)
    }

    /// Rebuilds the tree from the snapshots and the log.
    package func recoverTree<Files: FileSystem & ~Copyable>(from store: inout SnapshotStore<Files>)
        throws(StorageError) -> DataTree
    {
        var settings = settings.recovery
        settings.historyLimit = 0
        var recovery = Recovery(settings)
        return try store.recover(with: &recovery)
    }
}
