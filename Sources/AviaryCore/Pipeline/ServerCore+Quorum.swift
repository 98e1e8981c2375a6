package import AviaryWire
import DequeModule
import NIOCore
package import Zab

/// Connects the core to its `QuorumPeer`, and executes the peer's effects.
extension ServerCore {
    package var role: QuorumPeer.Role { peer.role }
    package var stage: MemberStage { peer.stage }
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
    package var roundTripMilliseconds: Int64? { peer.roundTripMilliseconds }
    package var priorityWaitMilliseconds: Int64? {
        peer.priorityWaitMilliseconds(at: Instant(milliseconds: now.monotonicMilliseconds))
    }
    package var handOverObstacle: HandOverObstacle? { peer.handOverObstacle }
    package var wantsDiskProbes: Bool { peer.wantsDiskProbes }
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
        case .leading: settings.leaderServes && !isEndingSessions
        case .following, .observing: true
        case .looking: isReadOnly
        }
    }

    package func checkProtocolInvariants() {
        peer.checkInvariants()
        precondition(
            isTreeLoaded || role == .looking && !isReadOnly, "only a loaded tree is served")
    }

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
        endRun()
        if case .learnerLost(let link) = event { forgetLearner(link) }
        var ordered = spareEffects.popLast() ?? []
        peer.step(
            event, at: Instant(milliseconds: now.monotonicMilliseconds), into: &ordered)

        // Pop from the end: iterating would copy each effect and retain its payload.
        if ordered.count > 1 { ordered.reverse() }
        var isSnapshotDue = false
        while !ordered.isEmpty {
            // The previous effect may have delivered requests.
            endRun()
            switch ordered.removeLast() {
            case .append(let run):
                if !isLeading { pipeline.awaitCommit(of: run, isInStep: isInStep, &context) }
                if log(run) { isSnapshotDue = true }
            case .commit(let zxid): commit(upTo: zxid)
            case .adopt(let zxid):
                commit(upTo: zxid)
                // Learners take the committed list from this tree, which may now have a proposed one.
                if peer.membership.proposed != nil { describeEnsemble() }
            case .startEpoch(let zxid):
                pipeline.startEpoch(zxid)
                database.tree.startEpoch(zxid)
            case .configured(let membership): configure(membership)
            case .report(let report): context.effects.notices.append(.quorum(report))
            case .changed(let role): changed(to: role)
            case .receivedFromLearner(.treeLimit(let bytes), let server, let link):
                learnerTreeLimits.note(Int(bytes), of: server, over: link)
                updateTreeLimit()
            case .receivedFromLearner(let message, let server, let link):
                receive(message, from: server, over: link)
            case .receivedFromLeader(let message):
                receive(message)
            case .answerPing(let zxid, let link):
                context.effects.peers.append(
                    .sendToLeader(
                        .ping(zxid, touched: forwarded.takeTouched(with: sessions.takeTouched())),
                        link))
                settleAudits()
            case .lagging(let milliseconds):
                sessions.disconnectClients(
                    outlastedBy: milliseconds, database.tree, &connections, &context)
            case .installSnapshot:
                context.effects.disk.append(.installSnapshot(snapshotOfIncoming()))
            case .truncate(let zxid): truncate(after: zxid)
            case .unloadTree: unloadTree()
            case let other:
                if case .disconnectLearner(let link) = other { forgetLearner(link) }
                context.pass(on: other, database.tree)
            }
        }

        let isLarge = ordered.capacity * MemoryLayout<QuorumPeer.Effect>.stride > Capacity.bytesKept
        if !isLarge { spareEffects.append(consume ordered) }
        if isSnapshotDue { orderSnapshot(rollingLog: true) }
    }

    private mutating func forgetLearner(_ link: LinkID) {
        learnerWindows.remove(link)
        learnerTreeLimits.disconnect(link)
        updateTreeLimit()
    }

    /// - Returns: whether a snapshot is due.
    private mutating func log(_ run: ProposalRun) -> Bool {
        context.effects.disk.append(.append(run))
        context.load.syncs.noteAppended(run.last, at: now.monotonicMilliseconds)
        if snapshotPolicy.rollsEarly(afterAppending: run.byteCount) {
            context.effects.disk.append(.rollLog)
        }
        return snapshotPolicy.isDue(
            afterAppending: run.byteCount, transactions: run.count, operations: run.operationCount,
            nodes: tree.nodeCount)
    }

    /// The membership has changed, or a change is proposed.
    private mutating func configure(_ membership: Membership) {
        if membership.mayChange { context.effects.disk.append(.saveMembership(membership)) }
        context.effects.peers.append(.configure(membership))
        countMembers(of: membership)
        updateTreeLimit()
        updateAnnouncement()
        if configuration == membership.committed.text { return }
        configuration = membership.committed.text
        describeEnsemble()
    }

    private mutating func countMembers(of membership: Membership) {
        connections.tenants.memberCount = max(1, membership.committed.members.count)
    }

    mutating func changed(to role: QuorumPeer.Role) {
        if isReadOnly { abandonClients(.readOnly) }
        if role == .looking { beginHolding() }
        if isMember && role != .looking {
            let time = now.monotonicMilliseconds - roleSince
            context.statistics.quorum.unavailable.add(time)
            if role == .leading { context.statistics.quorum.unavailableLeader.add(time) }
        }
        isInStep = role != .looking
        roleSince = now.monotonicMilliseconds
        isReadOnly = false
        readOnlyFrom = nil
        sessions.restart(
            with: tree.sessions, grace: role == .leading ? peer.expiryGrace : nil, at: now)
        sessions.attach(
            holder.all(in: connections), isLeading: role == .leading, connections, at: now)
        forwarded = ForwardedRequests()
        feedSync = FeedSync()
        learnerWindows.removeAll()
        sessionEnding = nil
        countMembers(of: membership)
        connections.tenants.forgetProposals(upTo: Zxid(.max))
        database.tree.countEphemerals(
            for: role == .looking ? SubtreeTenants() : connections.tenants.subtrees)
        pipeline.beginRole(with: database.tree)
        switch role {
        case .looking: awaitReadOnly()
        case .leading:
            reaper = ContainerReaper(settings: settings, at: now)
            context.effects.notices += tree.sequenceWarnings
            endSessionsIfWritesWereLost()
        case .following, .observing: break
        }
        if let leaderID {
            audits.beginServing(
                under: leaderID, isLeading: role == .leading, epoch: pipeline.lastProposed.epoch,
                into: &context.effects)
            settleAudits()
        }
        exchangeTreeLimits()
        reportExtensions()
        updateAnnouncement()
        if role != .looking { reclaimHeld() }
        if isMember { context.effects.notices.append(.roleChanged(role)) }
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
        guard peer.role == .looking, isTrusted, isTreeLoaded else { return }
        if !holder.isEmpty { abandonClients(.readOnly) }
        sessions.restart(with: tree.sessions, grace: nil, at: now)
        isReadOnly = true
        context.effects.notices.append(.readOnlyBegun)
    }

    /// Closes all connections. Their pending writes may or may not commit; clients learn the
    /// outcome after reconnecting.
    mutating func abandonClients(_ reason: HoldFailure) {
        pipeline.inFlight.abandonCallers()
        holder.end()
        for slot in connections.slotsInUse {
            connections.close(slot, .roleChanged(reason), &context)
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
