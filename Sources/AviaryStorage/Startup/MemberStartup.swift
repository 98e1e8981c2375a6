package import AviaryCore
package import AviaryWire
package import Zab

/// The startup of an ensemble member, shared by the server, the simulator and the offline tools. It
/// recovers the tree, the epochs, the condition of the data, and the membership.
///
/// Damaged files do not fail the startup. The member begins without data, and its files stay
/// untouched until it has a leader.
///
/// Source: the idea of "Protocol-Aware Recovery for Consensus-Based Storage", FAST 2018.
package struct MemberStartup: Sendable {
    package struct Settings: Sendable {
        package var server: ServerID
        package var recovery: Recovery.Settings
        /// The members in the configuration files.
        package var listed: StoredMembership
        /// The member list that `data set-aside` or `restore` saved next to `myid`, if any.
        package var former: FormerMembers?
        /// `reconfigEnabled`.
        package var mayReconfigure = false
        /// `discardMembership`.
        package var discardedMembership: String?
        package var bootstrap = BootstrapPolicy()
        /// Whether `preAllocSize` is above zero.
        package var preallocates = false
        /// Whether the logs are compared with the lineage. Only a simulation turns this off.
        package var checksLineage = true

        /// The hash seed in `recovery` also seeds any new history id.
        package init(server: ServerID, listed: StoredMembership, recovery: Recovery.Settings) {
            self.server = server
            self.listed = listed
            self.recovery = recovery
            self.recovery.keepsOrphans = true
        }
    }

    private let settings: Settings
    package private(set) var recovery: Recovery
    package private(set) var recovered = QuorumPeer.Recovered(lastZxid: .zero)
    /// The members to start with.
    package private(set) var membership: StoredMembership
    /// The pending repair; nil unless the files are damaged.
    package private(set) var repair: Repair?
    /// Messages for the operator, in addition to `recovery.notes`.
    package private(set) var notes: [StartupNote] = []
    /// Whether this member's data has diverged from its ensemble while it ran alone, so that it
    /// must start a new history.
    private var beginsHistory = false

    package init(_ settings: Settings) {
        self.settings = settings
        recovery = Recovery(settings.recovery)
        membership = settings.listed
    }

    /// The state that the member's log thread needs after startup.
    package var state: MemberState {
        MemberState(
            membership: membership, history: recovered.history, repair: repair,
            settings: settings)
    }

    /// Reads the files, repairs what a crash has left behind, and persists the resulting state.
    package mutating func recover<Files: FileSystem & ~Copyable>(
        snapshots files: inout Files, logs logFiles: inout Files
    ) throws(StorageError) -> DataTree {
        let hasPeers = try prepare(in: files)
        do throws(StorageError) {
            try Repair.checkNoneIsUnfinished(in: files)
            let tree = try recovery.recover(snapshots: &files, logs: &logFiles)
            try examine(tree, in: files, hasPeers: hasPeers)
            guard hasPeers, recovered.acceptedEpoch == 0, tree.lastProcessedZxid > .zero,
                tree.isUnused
            else {
                try store(in: &files)
                return tree
            }
        } catch {
            return try startDamaged(after: error, in: files, logs: logFiles, hasPeers: hasPeers)
        }
        try ReplacedFiles.replaceAll(&files, logs: &logFiles)
        self = MemberStartup(settings)
        notes.notice(
            "a standalone server has left sessions here, but no nodes; joining as a new member")
        return try recover(snapshots: &files, logs: &logFiles)
    }

    /// Makes the same decisions as `recover`, without changing any file.
    package mutating func dryRun<Files: FileSystem & ~Copyable>(
        snapshots files: borrowing Files, logs logFiles: borrowing Files
    ) throws(StorageError) -> DataTree {
        let hasPeers = try prepare(in: files)
        do throws(StorageError) {
            try Repair.checkNoneIsUnfinished(in: files)
            let tree = try recovery.dryRun(snapshots: files, logs: logFiles)
            try examine(tree, in: files, hasPeers: hasPeers)
            return tree
        } catch {
            return try startDamaged(after: error, in: files, logs: logFiles, hasPeers: hasPeers)
        }
    }

    /// Determines only the `membership`, without changing any file. The tree is loaded only if it
    /// may be the sole record of a reconfiguration.
    package mutating func dryRunMembership<Files: FileSystem & ~Copyable>(
        snapshots files: borrowing Files, logs logFiles: borrowing Files
    ) throws(StorageError) {
        let stored = try StoredMembership.load(from: files)
        if stored == nil, settings.mayReconfigure {
            _ = try dryRun(snapshots: files, logs: logFiles)
        } else {
            let hasData = try files.list().contains { StateFile.isData(named: $0.name) }
            try resolveMembership(stored, logged: nil, hasData: hasData)
        }
    }

    /// - Returns: whether another voter exists to repair from.
    private mutating func prepare<Files: FileSystem & ~Copyable>(in files: borrowing Files)
        throws(StorageError) -> Bool
    {
        let lists = [
            settings.listed, settings.former?.members, try StoredMembership.load(from: files),
        ]
        let hasPeers = lists.contains {
            $0?.committed.voters.contains { $0 != settings.server } == true
        }
        recovered.summary = try LineageFile.load(last: .zero, in: files)
        recovered.history = try HistoryFile.load(in: files)
        var checked = settings.recovery
        if settings.checksLineage { checked.summary = recovered.summary }
        checked.trustsEmptyDatabase = settings.bootstrap.emptyDisk != .lost
        if hasPeers, checked.summary != nil,
            let epoch = try EpochFiles.epoch(EpochFiles.current, in: files)
        {
            checked.tornBatches = TornBatch.Context(
                currentEpoch: epoch, preallocates: settings.preallocates)
        }
        recovery = Recovery(checked)
        return hasPeers
    }

    /// Determines the epochs, the condition and the membership, after a tree was recovered.
    private mutating func examine<Files: FileSystem & ~Copyable>(
        _ tree: borrowing DataTree, in files: borrowing Files, hasPeers: Bool
    ) throws(StorageError) {
        let last = tree.lastProcessedZxid
        let epochs = try EpochFiles.load(last: last, in: files)
        try EpochFiles.check(epochs, against: recovery.settings.summary, in: files.directory)
        try EpochFiles.checkLog(
            endingAt: last, epochs, recovery.settings.summary, in: files.directory)
        recovered.lastZxid = recovery.isUninitialized ? .none : last
        (recovered.acceptedEpoch, recovered.currentEpoch) = (epochs.accepted, epochs.current)
        recovered.floor = recovery.floor
        recovered.summary?.last = last
        recovered.proposals = recovery.history
        recovered.condition = try condition(after: last, in: files, hasPeers: hasPeers)
        let stored = try StoredMembership.load(from: files)
        try noteCorruptFiles(stored, in: files)
        try resolveMembership(stored, tree)
        loadLostVoters(in: files)
        let nonce = Lineage.Epoch.nonce(settings.recovery.hashSeed)
        if try StandaloneInterlude.hasWritten(upTo: last, in: files) {
            if let summary = recovered.summary {
                recovered.summary?.lineage = StandaloneInterlude.lineage(
                    after: summary, nonce: nonce)
            }
            beginsHistory = true
            if !StandaloneInterlude.isRestored(recovered.summary) {
                notes.warning(
                    "a standalone server has written to this data, so it is no longer its former ensemble's history"
                )
            }
        } else if stored?.latest.voters.count ?? 0 > 1,
            [settings.listed, membership].allSatisfy({
                $0.committed.voters == [settings.server] && $0.proposed == nil
            })
        {
            beginsHistory = true
            notes.notice(
                "as the only voter, this member begins a new history; other members can join it only without their data"
            )
        }
        if beginsHistory { recovered.history = HistoryID(value: nonce) }
        recovered.leaderList = try leaderList(stored, in: files)
    }

    /// See `Recovered.leaderList`.
    private mutating func leaderList<Files: FileSystem & ~Copyable>(
        _ stored: StoredMembership?, in files: borrowing Files
    ) throws(StorageError) -> QuorumVerifier? {
        let last = recovered.lastZxid
        guard last > .zero || recovered.currentEpoch > 0 else { return nil }

        // Aviary's standalone server leaves its record of the newest log, and Apache's leaves no epoch.
        let hasRunAlone =
            try files.contains(NewestLog.fileName) || last > .zero && recovered.currentEpoch == 0
        let wasNeverMember = try !DirectoryKind(of: files).hasMemberState && hasRunAlone
        let soleVoter = ServerListFile.soleVoter.valid(in: recovered.currentEpoch).load(in: files)
        if try StandaloneInterlude.hasWritten(upTo: last, in: files) || wasNeverMember
            || soleVoter == [settings.server]
        {
            return QuorumVerifier(majorityOf: [settings.server])
        }

        // Apache's server updates neither the lineage nor the records, when it enters an epoch.
        if let epoch = recovered.summary?.lineage.epochs.last, epoch.number < recovered.currentEpoch
        {
            return nil
        }
        let recorded = ServerListFile.leaderVoters.load(in: files)
        if recorded == nil {
            notes.warning("ignoring the corrupt file \(ServerListFile.leaderVoters.name)")
        }
        return LeaderList.resolve(
            recorded: recorded ?? [], stored: stored?.committed, current: membership.committed)
    }

    private mutating func condition<Files: FileSystem & ~Copyable>(
        after last: Zxid, in files: borrowing Files, hasPeers: Bool
    ) throws(StorageError) -> DataCondition {
        let isEmpty =
            last <= .zero && recovered.currentEpoch == 0 && settings.bootstrap.emptyDisk != .new
        // Without its lineage file, a member cannot detect that the end of its log was lost.
        let lacksLineage = hasPeers && recovered.summary == nil && recovered.history != nil
        if lacksLineage {
            notes.warning("the file lineage is missing or corrupt, so this member is recovering")
        }
        if try files.contains(RecoveringFile.name) || isEmpty || lacksLineage {
            let hasSeenData = try RecoveringFile.saysEnsembleExists(in: files)
            return .recovering(hadData: settings.former != nil || lacksLineage || hasSeenData)
        }
        let isSuspect = hasPeers && !recovery.digests.notes.isEmpty
        if try files.contains(TornBatch.marker) || recovery.hasTornBatch {
            notes.notice(
                "the log's last batch was torn, so this member defers to voters that still have it")
            return isSuspect ? .recovering(hadData: true) : .torn
        }
        return isSuspect ? .suspect : .complete
    }

    /// Loads the voters that an operator has declared lost.
    private mutating func loadLostVoters<Files: FileSystem & ~Copyable>(in files: borrowing Files) {
        guard let lost = ServerListFile.lostVoters.valid(in: recovered.currentEpoch).load(in: files)
        else {
            return notes.warning(
                "ignoring the expired or corrupt file \(ServerListFile.lostVoters.name); delete it")
        }
        recovered.lostVoters = lost
        if lost.isEmpty { return }
        notes.notice(
            "an operator has accepted the loss of these servers' data, so the next election does not wait for them: "
                + lost.map(\.description).joined(separator: ", "))
    }

    private mutating func startDamaged<Files: FileSystem & ~Copyable>(
        after error: StorageError, in files: borrowing Files, logs logFiles: borrowing Files,
        hasPeers: Bool
    ) throws(StorageError) -> DataTree {
        guard hasPeers, error.isDamage,
            let repair = try Repair(
                after: error, recorded: recovered.summary, in: files, logs: logFiles)
        else { throw error }
        self = MemberStartup(settings)
        self.repair = repair
        recovered.acceptedEpoch = repair.acceptedEpoch
        recovered.history = repair.known.history
        recovered.condition = .damaged(known: repair.known)
        notes.warning(
            "the data is corrupt: \(error.finding). This member will repair itself from a leader that has "
                + "everything up to \(repair.known.committed), and keeps its files. If dataDir or dataLogDir is "
                + "wrong or not mounted, correct that and restart")
        let tree = DataTree(
            hashSeed: settings.recovery.hashSeed, extendedTypes: settings.recovery.extendedTypes)
        let stored = try StoredMembership.load(from: files)
        try noteCorruptFiles(stored, in: files)
        try resolveMembership(stored, tree)
        return tree
    }

    /// Reports a corrupt history or membership file. A member can start without them, but the
    /// corruption suggests a bad disk or a manual edit.
    private mutating func noteCorruptFiles<Files: FileSystem & ~Copyable>(
        _ stored: StoredMembership?, in files: borrowing Files
    ) throws(StorageError) {
        if recovered.history == nil, try files.contains(HistoryFile.name) {
            notes.warning(
                "ignoring the corrupt file \(HistoryFile.name); this member will take its leader's history id"
            )
        }
        if stored == nil, try files.contains(StoredMembership.name) {
            notes.warning(
                "ignoring the corrupt file \(StoredMembership.name); check that the members in use are the "
                    + "current ones, then delete it")
        }
    }

    private mutating func resolveMembership(_ stored: StoredMembership?, _ tree: borrowing DataTree)
        throws(StorageError)
    {
        var logged = try? EnsembleConfiguration(received: tree.configurationText)
        // A restored tree still lists the members of its source ensemble, so ignore that list.
        if let first = recovered.summary?.lineage.epochs.first, first.base == .zero,
            Int64(logged?.version.epoch ?? 0) < first.number
        {
            logged = nil
        }
        try resolveMembership(stored, logged: logged, hasData: tree.lastProcessedZxid > .zero)
    }

    private mutating func resolveMembership(
        _ stored: StoredMembership?, logged: EnsembleConfiguration?, hasData: Bool
    ) throws(StorageError) {
        let former = formerMembers(stored, hasData: hasData)
        if let former, stored == nil {
            notes.notice(
                "zoo.cfg predates the members in the file \(FormerMembers.name); using those: "
                    + former.committed.members.map(\.id.description).joined(separator: ", "))
        }
        membership = StoredMembership.resolve(
            listed: former ?? settings.listed, stored: stored,
            logged: settings.mayReconfigure ? logged : nil,
            committed: max(recovered.summary?.committed ?? .zero, recovery.floor),
            discarding: settings.discardedMembership, notes: &notes)
        let source =
            former != nil && membership.latest.version.counter == 0 ? settings.former?.members : nil
        try (source ?? membership).checkSameEnsemble(
            as: settings.listed.committed, of: settings.server)
    }

    /// The former member list, which is used instead of `zoo.cfg` until an ensemble supplies a
    /// newer list. Nil if using it would let a member without data form a quorum alone.
    private func formerMembers(_ stored: StoredMembership?, hasData: Bool) -> StoredMembership? {
        guard settings.mayReconfigure,
            let former = settings.former?.replacing(
                settings.listed, discarding: settings.discardedMembership),
            stored?.committed.hasSameVotes(as: former.committed) ?? true,
            hasData || !former.committed.verifier.isQuorum([settings.server])
        else { return nil }
        // With restored data the list keeps its version, so that it also overrides an outdated
        // `zoo.cfg` on members that join this one.
        return hasData && stored == nil ? settings.former?.members : former
    }

    /// The membership to store with a new history. A list that an edit has cut down to this server is
    /// stored without its version, so that it does not pass for the last leader's.
    private var newMembership: StoredMembership {
        let voters = membership.committed.voters
        guard voters == [settings.server], recovered.leaderList?.voters != voters else {
            return membership
        }
        var edited = membership
        edited.update(committed: membership.committed.versioned(.zero), proposed: nil)
        return edited
    }

    /// Persists the startup state. The evidence that a new history is needed (the old membership,
    /// or the `standalone` file) is overwritten or removed last, so that a restart after a crash
    /// reaches the same decision.
    private func store<Files: FileSystem & ~Copyable>(in files: inout Files) throws(StorageError) {
        if recovered.condition.isRecovering { try RecoveringFile.write(in: &files) }
        if let voters = recovered.leaderList?.voters,
            ServerListFile.leaderVoters.load(in: files) != voters
        {
            try ServerListFile.leaderVoters.save(voters, in: &files)
        }
        try EpochFiles.save(
            accepted: recovered.acceptedEpoch, current: recovered.currentEpoch, in: &files)
        if beginsHistory, let history = recovered.history {
            if let summary = recovered.summary { try LineageFile.save(summary, in: &files) }
            try HistoryFile.save(history, in: &files)
            if try files.contains(StoredMembership.name) { try newMembership.save(to: &files) }
        }
        try LeaderList.retireEditedList(for: membership, in: &files)
        try files.removeFiles(lasting: .untilMemberStarts)
    }
}

extension DataTree {
    /// Whether no node has ever been created or changed. The digest covers the root's versions, so
    /// it reveals even nodes that were deleted again.
    fileprivate var isUnused: Bool {
        let fresh = DataTree(hashSeed: 1, extendedTypes: false)
        return digest == fresh.digest && nodeCount == fresh.nodeCount
    }
}
