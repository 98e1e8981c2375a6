import AviaryWire

/// This member's persistent state, and the writes to it that are pending.
///
/// Nothing is acknowledged before it is durable, so a caller that requests a write waits for its
/// completion event.
struct DurableState: Sendable {
    /// The end of the log, including entries that are not yet durable.
    private(set) var appended: Zxid
    /// The last durable zxid.
    private(set) var persisted: Zxid
    /// The last zxid applied to the tree.
    private(set) var applied: Zxid
    /// The highest epoch that this member has agreed to follow.
    private(set) var acceptedEpoch: Int64
    /// The last epoch that was saved as entered; see `historyEpoch`.
    private(set) var currentEpoch: Int64
    private(set) var history: ProposalHistory
    /// The zxid of the snapshot that the log begins with: the log cannot be truncated to an earlier
    /// one.
    private(set) var floor: Zxid
    /// An Apache leader's snapshot can show changes up to this zxid. Before the log is applied that
    /// far, the tree is in a state that never existed.
    var fuzzyUntil: Zxid
    /// The epochs of the log's entries, plus the epoch that this member is about to enter.
    private(set) var lineage: Lineage
    private var isLineageStored: Bool
    /// The history's id, which is stored with the lineage.
    private(set) var historyID: HistoryID?
    /// All transactions up to this zxid are committed. A counter of 0 means only that the epoch is
    /// established.
    private(set) var committed: Zxid
    /// The last commit point that was sent to the disk.
    private var notedCommitted: Zxid
    /// The configurations that elections and quorums use.
    private(set) var membership: Membership
    var condition: DataCondition
    /// See `Recovered.leaderList`.
    private(set) var leaderList: QuorumVerifier?
    /// See `Recovered.lostVoters`.
    private var lostVoters: [ServerID]
    /// The last epoch in which this process has served.
    private(set) var servedEpoch: Int64?
    private let leaderTimeout: Int64
    private let incarnation: UInt64
    private let logsMoves: Bool
    /// False in a standalone server, which has no learners.
    var keepsHistory = true
    /// When the last held client connection is closed.
    var holdsClientsUntil = Instant(milliseconds: 0)
    private var saving: Epochs?
    /// Whether the log is being truncated, replaced by a snapshot, or replayed.
    private(set) var isReplacing = false
    /// Whether the tree has been freed to make room for a leader's.
    private var isUnloaded = false

    private struct Epochs: Sendable {
        let accepted: Int64
        let current: Int64
        /// Whether this write records entering an epoch, rather than only accepting it.
        var isEntry = false
    }

    init(_ recovered: QuorumPeer.Recovered, _ settings: QuorumSettings) {
        membership = settings.membership
        leaderList = recovered.leaderList
        condition = recovered.condition
        lostVoters = recovered.lostVoters
        leaderTimeout = settings.silenceLimit
        incarnation = settings.incarnation
        logsMoves = settings.holdsConnections
        historyID = recovered.history
        isLineageStored = recovered.summary != nil
        appended = recovered.lastZxid
        persisted = recovered.lastZxid
        applied = recovered.lastZxid
        // A crash can occur after an epoch's first entry is logged but before the epoch is saved.
        // Such a log has the whole history before the epoch, so the epoch counts as entered.
        currentEpoch = max(recovered.currentEpoch, Self.epoch(of: recovered.lastZxid))
        acceptedEpoch = max(recovered.acceptedEpoch, currentEpoch)
        floor = recovered.floor
        fuzzyUntil = recovered.floor
        let least = LogSummary(logEndingWith: recovered.lastZxid, in: currentEpoch)
        if let summary = recovered.summary, summary.isOf(recovered, in: currentEpoch) {
            lineage = summary.lineage
            // Validate the stored commit point, because it is not fsynced and has no checksum.
            let isPlausible =
                summary.committed.beginsEpoch || summary.holds(summary.committed, nonce: 0)
            committed = max(least.committed, isPlausible ? summary.committed : .zero)
        } else {
            lineage = least.lineage
            committed = least.committed
        }
        notedCommitted = committed
        history = ProposalHistory(
            base: recovered.proposals.first.map { Zxid($0.zxid.rawValue - 1) }
                ?? recovered.lastZxid, limit: settings.historyLimit,
            byteLimit: settings.historyByteLimit)
        for proposal in recovered.proposals { history.append(ProposalRun(proposal)) }
        precondition(history.last == recovered.lastZxid, "the history ends where the log does")
    }

    /// Whether this member has a transaction, or has served.
    private var hasData: Bool { max(appended, committed) > .zero }

    /// Whether this member has no data, and no sign that it ever had any.
    private var isNew: Bool {
        !hasData && (condition == .complete || condition == .recovering(hadData: false))
    }

    /// The epoch whose history the log holds, used to rank members. It is ahead of `currentEpoch`
    /// if the leader was lost during synchronization, and matches what a restart would compute. It
    /// is 0 after an interrupted bootstrap or repair.
    var historyEpoch: Int64 {
        summary.hasRank ? max(currentEpoch, Self.epoch(of: persisted)) : 0
    }

    /// Whether a marker on disk has to be removed once this member has entered an epoch.
    var hasMarker: Bool { condition.isRecovering || condition == .torn || !lostVoters.isEmpty }

    /// The summary of this member's log, as reported to other members.
    var summary: LogSummary {
        var summary = LogSummary(last: .zero, committed: .zero)
        if condition.standing != .damaged {
            summary = LogSummary(
                lineage: lineageOfLog, last: max(.zero, appended), committed: committedOfLog)
            summary.history = historyID
            // A logged entry proves that its epoch was established, even if the synchronization
            // that delivered the entry later failed.
            if appended.counter > 0 {
                summary.committed = max(summary.committed, Zxid(epoch: Self.epoch(of: appended)))
            }
        }
        (summary.leaderTimeout, summary.logsMoves) = (leaderTimeout, logsMoves)
        (summary.leaderVoters, summary.lostVoters) = (leaderVoters, lostVoters)
        summary.status = .init(condition.standing, isNew: isNew, incarnation: incarnation)
        return summary
    }

    /// See `LogSummary.leaderVoters`. A member that has missed a reconfiguration must not make its
    /// outdated list look like one from before an edit.
    private var leaderVoters: [ServerID] {
        guard let voters = leaderList?.voters else { return [] }
        return membership.mayChange && voters == membership.committed.voters ? [] : voters
    }

    /// The commit point, in terms of `lineageOfLog`. A new leader's snapshot can take the log back from
    /// the start of an epoch to its base, before this member has entered that epoch.
    private var committedOfLog: Zxid {
        let epoch = Self.epoch(of: committed)
        guard committed.beginsEpoch, epoch > max(currentEpoch, Self.epoch(of: appended)),
            appended > .zero,
            lineage.epochs.contains(where: { ($0.number, $0.base) == (epoch, appended) })
        else { return committed }
        return appended
    }

    /// The part of the stored lineage that this log has reached. The rest is a leader's, whose
    /// history has not arrived.
    private var lineageOfLog: Lineage {
        // The log can hold part of an epoch whose leader was lost before this member entered
        // that epoch.
        let epoch = max(currentEpoch, Self.epoch(of: appended))
        var reached = lineage
        reached.removeAll(from: epoch + 1)

        // Without its own epoch, this log would rank below shorter ones, and conflict with them. A leader
        // may have forgotten that epoch, or have missed it if it has no transactions.
        let number = UInt32(truncatingIfNeeded: epoch)
        if appended > .zero
            ? !reached.contains(number) : hasData && lineage.mayHaveForgotten(number)
        {
            let least = LogSummary(logEndingWith: appended, in: epoch)
            for own in least.lineage.epochs { reached.append(own) }
        }
        return reached
    }

    /// Whether the entries that wait for this member's disk fill the history's whole budget.
    var isBacklogFull: Bool { applied > persisted && history.isFull(after: persisted) }

    /// Whether the disk is more than `syncLimit` behind.
    func hasStalled(against timeline: ZxidTimeline, _ settings: QuorumSettings, at now: Instant)
        -> Bool
    {
        persisted < timeline.position(settings.syncTime, before: now) && settings.applies(.lagLimit)
    }

    private static func epoch(of zxid: Zxid) -> Int64 { zxid == .none ? 0 : Int64(zxid.epoch) }

    /// Returns the log entries read for a learner, or nil if the end of an epoch is missing from
    /// them. This check is needed because startup does not verify logs older than the snapshot that
    /// it loads.
    func verified(_ log: [Proposal]?, _ settings: QuorumSettings) -> [Proposal]? {
        guard settings.applies(.gapCheck) else { return log }
        return log.flatMap { log in
            let hasGap = zip(log, log.dropFirst()).contains {
                $0.zxid.epoch != $1.zxid.epoch && $0.zxid < lineage.end(before: $1.zxid.epoch)
            }
            return hasGap ? nil : log
        }
    }

    /// Whether no disk operation is pending.
    var isQuiet: Bool { persisted == appended && saving == nil && !isReplacing }

    // MARK: Disk requests

    mutating func append(_ run: ProposalRun, into effects: inout [QuorumPeer.Effect]) {
        precondition(!isReplacing, "a log that is replaced is not added to")
        precondition(run.first > appended, "a log only grows at its end")

        if run.reconfiguration != nil || membership.proposed != nil {
            noteMembers(in: run, into: &effects)
        }

        // A leader that does not send its lineage shows a new epoch only by its zxids.
        if let last = lineage.epochs.last, last.number < Int64(run.first.epoch) {
            lineage.enter(Int64(run.first.epoch), after: appended)
        }

        appended = run.last
        if keepsHistory { history.append(run) }
        effects.append(.append(run))
    }

    mutating func accept(_ epoch: Int64, into effects: inout [QuorumPeer.Effect]) {
        precondition(epoch > acceptedEpoch, "an accepted epoch only rises")
        save(Epochs(accepted: epoch, current: currentEpoch), into: &effects)
    }

    /// - Parameter end: the last zxid of the history with which this member enters the epoch.
    mutating func enter(
        _ epoch: Int64, with end: Zxid, into effects: inout [QuorumPeer.Effect]
    ) {
        precondition(epoch <= acceptedEpoch, "only an accepted epoch is entered")
        precondition(persisted >= end, "the history is durable before its epoch")
        save(Epochs(accepted: acceptedEpoch, current: epoch, isEntry: true), into: &effects)
        // Rule 1.
        if hasMarker { effects.append(.finishRecovery) }
    }

    /// Records that the ensemble exists: this empty member has received a vote from a server that
    /// is not new.
    mutating func noteEnsembleExists(into effects: inout [QuorumPeer.Effect]) {
        guard condition == .recovering(hadData: false), saving?.isEntry != true else { return }
        condition = .recovering(hadData: true)
        effects.append(.noteEnsembleExists)
    }

    /// Marks this member as recovering if it has no transactions and its history id differs from
    /// that of a leader with data (rule 8). The member has lost whatever it may have acknowledged
    /// in the leader's history.
    ///
    /// - Returns: whether the condition changed.
    mutating func beginRecovery(joining leader: LogSummary, into effects: inout [QuorumPeer.Effect])
        -> Bool
    {
        guard !condition.isRecovering, appended <= .zero, leader.hasData,
            leader.hasOtherID(than: summary)
        else { return false }
        condition = .recovering(hadData: true)
        effects.append(.noteEnsembleExists)
        return true
    }

    /// Adopts the lineage of the history that this member is about to receive or lead with. The
    /// lineage is persisted before any of that history.
    ///
    /// - Parameter history: the leader's id. Nil deletes this member's id, because the others may
    ///   draw a new one for the same history.
    mutating func join(
        _ lineage: Lineage, history: HistoryID?, into effects: inout [QuorumPeer.Effect]
    ) {
        (self.lineage, isLineageStored) = (lineage, true)
        historyID = history
        notedCommitted = committed
        var stored = LogSummary(lineage: lineage, last: appended, committed: committed)
        stored.history = historyID
        effects.append(.saveSummary(stored))
    }

    /// Adds an epoch to the lineage, for a leader that sends no lineage of its own.
    mutating func join(_ epoch: Int64, into effects: inout [QuorumPeer.Effect]) {
        if lineage.epochs.last?.number == epoch {
            // Apache's data comes without a lineage, and the commit point is stored in that file.
            if !isLineageStored { join(lineage, history: historyID, into: &effects) }
            return
        }
        var lineage = lineage
        lineage.enter(epoch, after: appended)
        join(lineage, history: nil, into: &effects)
    }

    /// Records that a quorum has entered this epoch. Everything in the tree is then committed,
    /// including data loaded from a snapshot or the log at startup, which had no COMMIT.
    mutating func hasEstablished(_ epoch: Int64, into effects: inout [QuorumPeer.Effect]) {
        endSolitude(into: &effects)
        servedEpoch = epoch
        committed = max(committed, Zxid(epoch: epoch), applied)
    }

    /// Records the leader's commit point. The log must be a prefix of that leader's history.
    mutating func learn(committed zxid: Zxid) {
        committed = max(committed, min(zxid, persisted))
    }

    /// Records the commit point on disk; called periodically. The record need not survive a crash
    /// of the machine.
    mutating func noteCommitted(into effects: inout [QuorumPeer.Effect]) {
        guard let logged = commitPoint, logged > notedCommitted else { return }
        notedCommitted = logged
        effects.append(.noteCommitted(logged))
    }

    /// The commit point to store on disk. It is capped at the durable end of the log, because after
    /// a restart a higher commit point would suggest that the log's tail was lost. Nil while the
    /// stored commit point belongs to damaged files.
    var commitPoint: Zxid? {
        if condition.standing == .damaged { return nil }
        return committed.beginsEpoch ? committed : min(committed, persisted)
    }

    private mutating func save(_ epochs: Epochs, into effects: inout [QuorumPeer.Effect]) {
        precondition(saving == nil, "epochs are saved one after the other")
        saving = epochs
        effects.append(.saveEpochs(accepted: epochs.accepted, current: epochs.current))
    }

    mutating func truncate(after zxid: Zxid, into effects: inout [QuorumPeer.Effect]) {
        precondition(!isReplacing, "only one log replacement runs at a time")
        precondition(zxid >= floor, "what a snapshot holds is not truncated")
        isReplacing = true
        effects.append(.truncate(after: zxid))
    }

    mutating func unloadTree(into effects: inout [QuorumPeer.Effect]) {
        guard appended > .zero else { return }
        isUnloaded = true
        effects.append(.unloadTree)
    }

    /// Call when a role ends. The member neither votes nor serves until it has a tree again.
    mutating func reloadTreeIfUnloaded(into effects: inout [QuorumPeer.Effect]) {
        guard exchange(&isUnloaded, with: false) else { return }
        isReplacing = true
        effects.append(.reloadTree)
    }

    mutating func install(_ snapshot: Zxid, into effects: inout [QuorumPeer.Effect]) {
        precondition(!isReplacing, "only one log replacement runs at a time")
        (isReplacing, isUnloaded) = (true, false)
        effects.append(.installSnapshot(snapshot))
    }

    mutating func commit(upTo zxid: Zxid, into effects: inout [QuorumPeer.Effect]) {
        precondition(zxid <= appended || zxid.beginsEpoch, "only appended entries are applied")
        applied = max(applied, zxid)
        committed = max(committed, zxid)
        // Entries trimmed from memory must be readable from the log.
        history.trim(committed: min(zxid, persisted))
        effects.append(.commit(upTo: zxid))
    }

    /// Applies the rest of this server's log when it becomes the leader. The whole log, including
    /// uncommitted entries, becomes the new epoch's initial history.
    mutating func adopt(into effects: inout [QuorumPeer.Effect]) {
        guard applied < appended else { return }
        applied = appended
        effects.append(.adopt(upTo: appended))
    }

    /// Checks the invariants that hold after every event.
    func checkInvariants() {
        precondition(
            persisted <= appended && applied <= appended || applied.beginsEpoch,
            "nothing is persisted or applied before it is appended")
        precondition(currentEpoch <= acceptedEpoch, "an epoch is accepted before it is entered")
        precondition(
            servedEpoch ?? 0 <= acceptedEpoch, "a member serves in an epoch that it accepted")
    }

    // MARK: Disk completions

    mutating func hasPersisted(_ zxid: Zxid) {
        precondition(zxid <= appended, "only what was appended is persisted")
        persisted = max(persisted, zxid)
    }

    mutating func haveSavedEpochs() {
        guard let saving else { preconditionFailure("no epochs are being saved") }
        acceptedEpoch = saving.accepted
        currentEpoch = saving.current
        if saving.isEntry {
            if condition != .suspect { condition = .complete }
            lostVoters = []
        }
        self.saving = nil
    }

    /// Records that the log now ends at `zxid`, and the tree holds nothing later.
    mutating func hasTruncated(after zxid: Zxid) {
        precondition(isReplacing, "nothing is being truncated")
        isReplacing = false
        appended = zxid
        persisted = zxid
        applied = min(applied, zxid)
        history.truncate(after: zxid)
    }

    mutating func hasReloaded() {
        precondition(isReplacing, "no tree is being reloaded")
        (isReplacing, applied) = (false, max(applied, appended))
    }

    mutating func hasInstalled(_ snapshot: Zxid) {
        precondition(isReplacing, "nothing is being installed")
        isReplacing = false
        appended = snapshot
        persisted = snapshot
        applied = snapshot
        floor = snapshot
        if condition == .suspect { condition = .complete }
        history.reset(to: snapshot)
    }
}

// MARK: Members

extension DurableState {
    /// Proposes a configuration: from now on a commit also needs a quorum of it.
    mutating func propose(
        _ next: EnsembleConfiguration, into effects: inout [QuorumPeer.Effect]
    ) {
        if membership.propose(next) { announceMembers(into: &effects) }
    }

    /// Keeps the lists in step with the log, to which a run is about to be appended. A list counts for
    /// quorums as soon as it is logged.
    private mutating func noteMembers(in run: ProposalRun, into effects: inout [QuorumPeer.Effect])
    {
        let next = run.configuration
        if let earlier = membership.proposed, earlier != next, earlier.version.counter > 0 {
            // A history that passes a proposal without it, or has a list in its place, has superseded it.
            let isPassed = earlier.version > appended && earlier.version <= run.last
            if isPassed || next != nil { withdrawLostProposal(into: &effects) }

            // Otherwise it is in the log, and a leader proposes a list only after the last is committed.
            // A catch-up shows that in no other way. Without a leader's lineage, the first is not certain.
            if next != nil, membership.proposed != nil, lineage.epochs.last?.nonce ?? 0 != 0 {
                activate(earlier, into: &effects)
            }
        }
        if let next { propose(next, into: &effects) }
    }

    /// Commits a configuration.
    ///
    /// - Returns: whether the membership changed.
    @discardableResult
    mutating func activate(
        _ next: EnsembleConfiguration, overrules: Bool = false,
        into effects: inout [QuorumPeer.Effect]
    ) -> Bool {
        let isNews = membership.commit(next, overrules: overrules)
        if isNews { announceMembers(into: &effects) }
        // A quorum of a reconfiguration's voters has all earlier writes, whoever acknowledged them.
        if isNews, membership.mayChange, next.version.counter > 0, leaderList != nil {
            record(next, into: &effects)
        }
        return isNews
    }

    /// Records the leader's member list, once this member has the leader's whole history.
    mutating func noteLeaderList(
        _ list: EnsembleConfiguration, into effects: inout [QuorumPeer.Effect]
    ) {
        if wasAlone { return }
        // A reconfiguration's list may be only proposed, and is recorded when it is committed.
        let isReconfigured = membership.mayChange && list.version.counter > 0
        record(isReconfigured ? membership.committed : list, into: &effects)
    }

    /// Whether this member's last writes were its own alone, and an edit has given it other voters.
    /// Those have nothing to lose until an epoch is established, so entering one does not end this.
    private var wasAlone: Bool {
        leaderList?.voters == [membership.server]
            && membership.committed.voters != [membership.server]
    }

    /// Call when an epoch is known to be established.
    mutating func endSolitude(into effects: inout [QuorumPeer.Effect]) {
        if wasAlone { record(membership.committed, into: &effects) }
    }

    private mutating func record(
        _ list: EnsembleConfiguration, into effects: inout [QuorumPeer.Effect]
    ) {
        if leaderList?.voters != list.voters { effects.append(.saveLeaderVoters(list.voters)) }
        leaderList = list.verifier
    }

    /// Replaces the proposed configuration with the leader's.
    mutating func agree(
        on latest: EnsembleConfiguration?, into effects: inout [QuorumPeer.Effect]
    ) {
        if membership.agree(on: latest) { announceMembers(into: &effects) }
    }

    /// Forgets a proposed configuration whose transaction is not in this history: it did not reach
    /// the log before a crash, or a later leader's history has replaced it.
    mutating func withdrawLostProposal(into effects: inout [QuorumPeer.Effect]) {
        guard let version = membership.proposed?.version else { return }
        let isReplaced = summary.lineage.epochs.contains {
            $0.nonce != 0 && $0.number > Int64(version.epoch) && $0.base < version
        }
        if version > appended || isReplaced && !version.beginsEpoch {
            agree(on: nil, into: &effects)
        }
    }

    private func announceMembers(into effects: inout [QuorumPeer.Effect]) {
        effects.append(.configured(membership))
    }
}

extension LogSummary {
    /// Whether the stored summary matches the recovered log. An Apache server that used the
    /// directory in between does not update it.
    fileprivate func isOf(_ recovered: QuorumPeer.Recovered, in currentEpoch: Int64) -> Bool {
        let isKnown = committed <= recovered.lastZxid || committed <= Zxid(epoch: currentEpoch)
        return isKnown && (lineage.epochs.last?.number ?? currentEpoch) >= currentEpoch
    }
}
