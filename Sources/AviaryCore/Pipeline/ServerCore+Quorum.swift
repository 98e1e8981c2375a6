package import AviaryWire
import DequeModule
import NIOCore
package import Zab

/// Connects the core to its `QuorumPeer`, and executes the peer's effects.
extension ServerCore {
    package var role: QuorumPeer.Role { peer.role }
    package var dataCondition: DataCondition { peer.condition }
    package var isWaitingForDisk: Bool { peer.isWaitingForDisk }
    package var isExcluded: Bool { peer.isExcluded }
    package var waiting: QuorumPeer.Waiting? { peer.waiting }
    package var commitPoint: Zxid? { peer.commitPoint }
    package var neededLog: Zxid? { peer.neededLog }
    package var logSummary: LogSummary { peer.summary }
    package var membership: Membership { peer.membership }
    package var voterCount: Int { peer.voterCount }
    package var learnerCounts: QuorumPeer.LearnerCounts? { peer.learnerCounts }
    package var learners: [QuorumPeer.LearnerView] { peer.learners }
    package var ownID: ServerID { settings.server }
    /// The leader, or an observer's observer master; nil if none is known.
    package var leaderID: ServerID? {
        switch peer.role {
        case .looking: nil
        case .leading: settings.server
        case .following(let leader), .observing(let leader): leader
        }
    }

    package var isMember: Bool { configuration != nil }
    /// The last committed configuration; nil if the server is standalone.
    package var ensemble: EnsembleConfiguration? {
        isMember ? peer.membership.committed : nil
    }

    var isLeading: Bool { if case .leading = peer.role { true } else { false } }

    var isLearner: Bool {
        switch peer.role {
        case .following, .observing: true
        case .leading, .looking: false
        }
    }

    package var servesClients: Bool {
        switch peer.role {
        case .leading: settings.leaderServes
        case .following, .observing: true
        case .looking: isReadOnly
        }
    }

    package func checkProtocolInvariants() { peer.checkInvariants() }

    /// Hands over leadership if an operator has requested it. This runs at each heartbeat, which
    /// keeps the check off the write path.
    mutating func handOverIfRequested() {
        guard let node = tree.find(ReservedPath.handOver) else { return }
        let ids = String(decoding: tree.data(of: node) ?? [], as: UTF8.self).split(separator: " ")
            .compactMap { Int64($0).map { ServerID($0) } }
        guard ids.first == leaderID else { return }
        let epoch = Int64(tree.stat(of: node).mzxid.epoch)
        drive(.handOverRequested(epoch: epoch, successor: ids.dropFirst().first))
    }

    /// Makes a follower check for a hand-over request, but only on events that suggest that its
    /// leader is stepping down.
    @inline(__always)
    mutating func expectHandOver(before event: borrowing QuorumPeer.Event) {
        switch event {
        case .leaderLost, .vote: if case .following = peer.role { handOverIfRequested() }
        default: break
        }
    }

    /// Passes an event to the quorum peer, and executes the resulting effects.
    mutating func drive(_ event: QuorumPeer.Event) {
        if case .learnerLost(let link) = event { learnerWindows.remove(link) }
        var ordered = spareEffects.popLast() ?? []
        peer.step(
            event, at: Instant(milliseconds: now.monotonicMilliseconds), into: &ordered)
        var isSnapshotDue = false
        // Pop from the end: iterating would copy each effect and retain its payload.
        if ordered.count > 1 { ordered.reverse() }
        while !ordered.isEmpty {
            switch ordered.removeLast() {
            case .append(let proposal):
                if !isLeading { awaitCommit(of: proposal) }
                if log(proposal) { isSnapshotDue = true }
            case .commit(let zxid), .adopt(let zxid): commit(upTo: zxid)
            case .startEpoch(let zxid): start(zxid)
            case .configured(let membership): configure(membership)
            case .report(let report): effects.notices.append(.quorum(report))
            case .changed(let role): changed(to: role)
            case .receivedFromLearner(.treeLimit(let bytes), let server, _):
                noteTreeLimit(Int(bytes), of: server)
            case .receivedFromLearner(let message, let server, let link):
                receive(message, from: server, over: link)
            case .receivedFromLeader(let message):
                receive(message)
            case .answerPing(let zxid, let link):
                effects.peers.append(.sendToLeader(.ping(zxid, touched: takeTouched()), link))
                settleAudits()
            case .lagging(let milliseconds): disconnectClients(outlastedBy: milliseconds)
            case let other: pass(on: other)
            }
        }
        let isLarge = ordered.capacity * MemoryLayout<QuorumPeer.Effect>.stride > Capacity.bytesKept
        if !isLarge { spareEffects.append(consume ordered) }
        if isSnapshotDue { orderSnapshot(rollingLog: true) }
    }

    /// Passes disk and network effects on to the driver.
    private mutating func pass(on effect: QuorumPeer.Effect) {
        switch effect {
        case .saveEpochs(let accepted, let current):
            effects.disk.append(.saveEpochs(accepted: accepted, current: current))
        case .quarantine: effects.disk.append(.quarantine)
        case .finishRecovery: effects.disk.append(.finishRecovery)
        case .noteEnsembleExists: effects.disk.append(.noteEnsembleExists)
        case .saveSummary(let summary): effects.disk.append(.saveSummary(summary))
        case .saveLeaderVoters(let list): effects.disk.append(.saveLeaderVoters(list))
        case .noteCommitted(let zxid): effects.disk.append(.noteCommitted(zxid))
        case .truncate(let zxid): effects.disk.append(.truncate(after: zxid))
        case .installSnapshot: effects.disk.append(.installSnapshot(snapshotOfIncoming()))
        case .vote(let notification, let server):
            effects.peers.append(.vote(notification, to: server))
        case .listen: effects.peers.append(.listen)
        case .sendToLearner(let message, let link):
            if message.beginsDifference { statistics.quorum.differencesSent += 1 }
            effects.peers.append(.sendToLearner(message, link))
        case .sendToLearners(let message, let links):
            effects.peers.append(.sendToLearners(message, links))
        case .sendSnapshot(let zxid, let link):
            // Starting an epoch advances the tree's zxid without changing its data, so the tree's
            // zxid may be later than `zxid`.
            let last = tree.lastProcessedZxid
            precondition(
                last == zxid || (last > zxid && last.counter == 0),
                "the tree is what was committed")
            statistics.quorum.snapshotsSent += 1
            effects.peers.append(.sendSnapshot(zxid, tree.snapshot, link))
        case .readLog(let start, let end, let link):
            effects.peers.append(.readLog(from: start, through: end, link))
        case .awaitDrain(let link): effects.peers.append(.awaitDrain(link))
        case .disconnectLearner(let link):
            learnerWindows.remove(link)
            effects.peers.append(.disconnectLearner(link))
        case .disconnectLearners: effects.peers.append(.disconnectLearners)
        case .connect(let server, let link): effects.peers.append(.connect(to: server, link))
        case .sendToLeader(let message, let link):
            effects.peers.append(.sendToLeader(message, link))
        case .disconnectLeader(let link): effects.peers.append(.disconnectLeader(link))
        case .answerPing, .append, .commit, .adopt, .configured, .startEpoch, .changed, .report,
            .receivedFromLearner, .receivedFromLeader, .lagging:
            preconditionFailure("the core carries this out itself")
        }
    }

    /// The sessions that were active on this server and on its observers.
    private mutating func takeTouched() -> [SessionTouch] {
        let own = sessions.takeTouched()
        if forwarded.touched.isEmpty { return own }
        for touch in own { forwarded.touched[touch.session] = touch }
        defer { forwarded.touched.removeAll(keepingCapacity: true) }
        return forwarded.touched.values.sorted { $0.session < $1.session }
    }

    /// - Returns: whether a snapshot is due.
    mutating func log(_ proposal: Proposal) -> Bool {
        effects.disk.append(.append(proposal))
        return snapshotPolicy.isDue(
            afterAppending: proposal.bytes.readableBytes, operations: proposal.operationCount,
            nodes: tree.nodeCount)
    }

    /// Queues a proposal until this leader, or a later one, commits it.
    private mutating func awaitCommit(of proposal: Proposal) {
        lastProposed = proposal.zxid
        var reader = JuteReader(proposal.bytes.readableBytesSpan)
        do throws(WireError) {
            let header = try TxnHeader(from: &reader)
            if isInStep {
                statistics.quorum.proposalsReceived += 1
                statistics.quorum.proposal.add(ageOf: header, at: now)
            }
            inFlight.append(
                InFlight(
                    zxid: proposal.zxid, work: .transaction(proposal.bytes, requestedCodes: nil),
                    caller: InFlight.Caller(
                        request: header.type, xid: header.cxid, connection: nil,
                        arrivedAt: now.monotonicMilliseconds)))
        } catch {
            // Skipping the transaction would make this tree diverge from the other members'.
            effects.notices.append(.unreadableTransaction(proposal.zxid, error))
        }
    }

    /// The membership has changed, or a change is proposed.
    private mutating func configure(_ membership: Membership) {
        if membership.mayChange { effects.disk.append(.saveMembership(membership)) }
        effects.peers.append(.configure(membership))
        updateTreeLimit()
        if configuration == membership.committed.text { return }
        configuration = membership.committed.text
        describeEnsemble()
    }

    /// Starts an epoch at `zxid`; all members agree on the history before that zxid. A learner that
    /// rejoins the same leader may already have later transactions, so `lastProposed` must not move
    /// back.
    private mutating func start(_ zxid: Zxid) {
        lastProposed = max(lastProposed, zxid)
        tree.startEpoch(zxid)
    }

    mutating func changed(to role: QuorumPeer.Role) {
        if isReadOnly { abandonClients() }
        if isMember && role != .looking {
            let time = now.monotonicMilliseconds - roleSince
            statistics.quorum.unavailable.add(time)
            if role == .leading { statistics.quorum.unavailableLeader.add(time) }
        }
        isInStep = role != .looking
        roleSince = now.monotonicMilliseconds
        isReadOnly = false
        readOnlyFrom = nil
        sessions.removeAll()
        forwarded = ForwardedRequests()
        learnerWindows.removeAll()
        tenants.forgetProposals(upTo: Zxid(.max))
        tree.countEphemerals(for: role == .looking ? SubtreeTenants() : tenants.subtrees)
        preparer.begin(with: tree)
        for id in tree.sessions.keys.sorted() { sessions.reserve(id) }
        switch role {
        case .looking:
            abandonClients()
            awaitReadOnly()
        case .leading:
            let overlap = peer.overlap
            for (id, timeout) in tree.sessions.sorted(by: { $0.key < $1.key }) {
                sessions.inherit(id, timeoutMilliseconds: timeout, overlap: overlap, at: now)
            }
            reaper = ContainerReaper(settings: settings, at: now)
            effects.notices += tree.sequenceWarnings
        case .following, .observing: break
        }
        if let leaderID {
            audits.beginServing(
                under: leaderID, isLeading: role == .leading, epoch: lastProposed.epoch,
                into: &effects)
            settleAudits()
        }
        exchangeTreeLimits()
        reportExtensions()
        if isMember { effects.notices.append(.roleChanged(role)) }
    }

    /// Source: QuorumPeer.run, case LOOKING, ZooKeeper 3.9.5.
    mutating func awaitReadOnly() {
        guard settings.readOnlyMode, isMember else { return }
        let least: Int64 = 2000
        readOnlyFrom =
            now.monotonicMilliseconds + max(least, settings.tickTimeMilliseconds)
    }

    mutating func beginReadOnly() {
        readOnlyFrom = nil
        let isTrusted = [.complete, .torn, .recovering(hadData: false)].contains(peer.condition)
        guard peer.role == .looking, isTrusted else { return }
        isReadOnly = true
        effects.notices.append(.readOnlyBegun)
    }

    /// Disconnects the clients whose sessions the leader may expire, because this learner's
    /// activity reports have not reached the leader for `lag` milliseconds. The threshold is two
    /// thirds of the session timeout, since a client may already have been idle for the other
    /// third.
    private mutating func disconnectClients(outlastedBy lag: Int64) {
        for slot in connections.slotsInUse where connections[slot].session != .none {
            guard Int64(connections[slot].timeoutMilliseconds) * 2 / 3 <= lag,
                sessions[connections[slot].session]?.isLocal != true
            else { continue }
            close(slot, .leaderLagging(milliseconds: lag))
        }
    }

    /// Closes all connections. Their pending writes may or may not commit; clients learn the
    /// outcome after reconnecting.
    private mutating func abandonClients() {
        inFlight.removeAll {
            switch $0.work {
            case .transaction: false
            case .sync, .revalidation: true
            }
        }
        inFlight.updateAll { $0.caller.connection = nil }
        for slot in connections.slotsInUse { close(slot, .roleChanged) }
    }

    // MARK: Replacing the tree

    /// A complete snapshot at this zxid has been received from the leader.
    package mutating func receive(
        tree: consuming DataTree, of zxid: Zxid, over link: LinkID, at now: Now,
        into output: inout StepEffects
    ) {
        enter(&output, at: now)
        defer { leave(&output) }
        // An Apache leader's snapshot is fuzzy: it may contain transactions that are sent after it.
        foreignUntil = tree.snapshot.newestVisibleZxid
        incomingTree = consume tree
        drive(.snapshotReceived(zxid, link))
    }

    mutating func snapshotOfIncoming() -> TreeSnapshot {
        guard let tree = incomingTree.take() else {
            preconditionFailure("a snapshot is installed that was received")
        }
        let snapshot = tree.snapshot
        incomingTree = consume tree
        return snapshot
    }

    /// The received snapshot is on disk, and has replaced all earlier state.
    package mutating func snapshotInstalled(at now: Now, into output: inout StepEffects) {
        enter(&output, at: now)
        defer { leave(&output) }
        guard let tree = incomingTree.take() else {
            preconditionFailure("a snapshot was installed that was not received")
        }
        replace(tree)
        let event: QuorumPeer.Event =
            isMember ? .snapshotInstalled(self.tree.lastProcessedZxid) : .started
        drive(event)
    }

    /// The log was truncated after this zxid, and the tree was reloaded from disk.
    package mutating func truncated(
        to tree: consuming DataTree, after zxid: Zxid, at now: Now, into output: inout StepEffects
    ) {
        enter(&output, at: now)
        defer { leave(&output) }
        replace(tree)
        drive(.truncated(after: zxid))
    }

    private mutating func replace(_ tree: consuming DataTree) {
        inFlight.removeAll()
        audits.treeReplaced()
        var tree = consume tree
        swap(&tree.writes, &self.tree.writes)
        self.tree = tree
        lastProposed = self.tree.lastProcessedZxid
        preparer.begin(with: self.tree)
        describeEnsemble()
    }

    /// Writes this server's current configuration to `/zookeeper/config`.
    ///
    /// Source: QuorumPeer.setQuorumVerifier and DataTree.addConfigNode, ZooKeeper 3.9.5.
    mutating func describeEnsemble() {
        guard let configuration else { return }
        tree.setConfiguration(configuration.bytes, at: now.wallMilliseconds)
    }
}

extension LeaderMessage {
    /// Whether this message starts a DIFF or TRUNC synchronization.
    fileprivate var beginsDifference: Bool {
        switch self {
        case .diff, .trunc: true
        default: false
        }
    }
}

extension Distribution {
    /// Records a transaction's age by the wall clock, unless clock skew makes it negative.
    mutating func add(ageOf header: TxnHeader, at now: Now) {
        let age = now.wallMilliseconds - header.time
        if age >= 0 { add(age) }
    }
}
