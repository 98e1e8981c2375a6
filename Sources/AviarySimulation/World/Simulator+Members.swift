import AviaryCore
import AviaryStorage
import AviaryWire
import DequeModule
import Zab

/// The simulated driver, except for disks and links.
extension Simulator {
    // MARK: Starting

    func start(_ index: Int) {
        let member = members[index]
        guard member.server == nil, member.downUntil <= now else { return }
        if let until = member.pausedUntil { return schedule(.start(index), at: until) }
        member.life += 1
        // The power may fail again during startup.
        if now < faultsEnd, oneIn(10) { member.failPower(after: random.below(12)) }
        do throws(StorageError) {
            let server = try recovered(member)
            member.failPower(after: nil)
            member.server = server
            let durable = checker.zxid(checker.replicas[index].durable)
            note("\(member.id) starts with \(server.last), has to have \(durable)")
            judgeDamage(of: server)
            checker.recovered(server.last, committed: server.core.logSummary.committed, by: index)
            step(server) { core, now, effects in
                if knobs.changesSettings {
                    core.adopt(SimulatedSettings(file: member.settings), into: &effects)
                }
                core.step(.started, at: now, into: &effects)
            }
        } catch {
            guard member.disk.operationsLeft != nil, error.code == .failed else {
                fail(.recovery, "\(member.id) does not start: \(error.message)")
                return
            }
            note("\(member.id) loses power while it starts")
            member.losePower()
            schedule(.start(index), in: upTo(knobs.tick))
        }
    }

    /// Whether the run has a single standalone server, which holds no elections.
    private var isAlone: Bool { members.count == 1 }

    private func startupSettings(of member: SimulatedMember) throws(StorageError)
        -> MemberStartup.Settings
    {
        var recovery = Recovery.Settings(hashSeed: random.next())
        recovery.historyLimit = knobs.historyLimit
        recovery.extendedTypes = member.settings.extendedTypes
        var settings = MemberStartup.Settings(
            server: member.id, listed: StoredMembership(committed: member.quorum.ensemble),
            recovery: recovery)
        settings.former = try FormerMembers(in: SimulatedFiles(disk: member.disk))
        settings.mayReconfigure = knobs.reconfigures
        if isAlone || sabotage == .createsTreesAtOnce {
            settings.bootstrap = BootstrapPolicy(emptyDisk: .new)
        }
        settings.preallocates = knobs.preallocateBytes > 0
        settings.checksLineage = sabotage != .ignoresGaps && sabotage != .ignoresLostTails
        return settings
    }

    private func recovered(_ member: SimulatedMember) throws(StorageError) -> LiveServer {
        var files = SimulatedFiles(disk: member.disk)
        var logFiles = SimulatedFiles(disk: member.logDisk)
        var startup = MemberStartup(try startupSettings(of: member))
        let hadRecoveringFile = try files.contains(RecoveringFile.name)
        let hadTornMarker = try files.contains(TornBatch.marker)
        member.logDisk.ignoresSyncs = sabotage == .countsUnsynced
        defer { member.logDisk.ignoresSyncs = false }
        let tree = try startup.recover(snapshots: &files, logs: &logFiles)
        member.logDisk.ignoresSyncs = false
        var store = SnapshotStore(files: files, logFiles: logFiles)
        if startup.recovery.isNew || sabotage == .keepsSnapshots { try store.write(tree.snapshot) }
        let log = TransactionLog(
            files: SimulatedFiles(disk: member.logDisk), preallocateBytes: knobs.preallocateBytes,
            sizeLimitBytes: knobs.logSizeLimitBytes, lastZxid: tree.lastProcessedZxid)
        var recovered = withInjectedBug(startup.recovered)
        if sabotage == .forgetsLeaderList { recovered.leaderList = member.quorum.ensemble.verifier }
        if hadRecoveringFile, recovered.currentEpoch > 0 { losses.hasOutlastingMarker = true }
        var quorum = member.quorum
        quorum.ensemble = startup.membership.committed
        quorum.proposedEnsemble = startup.membership.proposed
        member.membership = quorum.membership
        if sabotage == .decidesInOneQuorum { quorum.proposedEnsemble = nil }
        let time = member.now(at: now)
        quorum.wallClockOffset = time.wallMilliseconds - time.monotonicMilliseconds
        quorum.disabled = sabotage?.safeguards ?? []
        quorum.incarnation = incarnations.next()
        var authentication = Authentication(digest: nil)
        if knobs.secretStage > 0 { authentication.sessionPasswords = drawPasswords() }
        let seed = random.next()
        let core = ServerCore(
            settings: member.settings, tree: tree, authentication: authentication,
            topology: isAlone ? .standalone : .member(quorum, recovered),
            randomSeed: seed, sessionIDKey: SipHashKey(low: seed, high: 0), at: time)
        let server = LiveServer(member, core: core, state: startup.state, log: log, store: store)
        server.hadRecoveringFile = hadRecoveringFile
        server.hadTornMarker = hadTornMarker
        return server
    }

    /// Each start is at one of two neighbouring steps, as during a rolling restart in either direction.
    private func drawPasswords() -> SessionPasswords {
        let steps: [SessionPasswords.Step?] = [nil, .accept, .issue, .require, .require]
        let index = min(knobs.secretStage, steps.count - 1) - random.below(2)
        guard let step = steps[index] else { return SessionPasswords() }

        // No simulated client attacks the hash, so any other function of the id will do.
        return SessionPasswords(step, keyed: { $0.password.map { ~$0 } })
    }

    // MARK: Stopping

    /// Simulates a power failure: unsynced data may be lost, and a write may be torn.
    func crash(_ index: Int) {
        let member = members[index]
        guard let server = member.server else { return }
        if knobs.reordersSectors, !oneIn(4) {
            member.logDisk.losesPowerInSync = true
            writeOrders(server, limit: .max)
            member.logDisk.losesPowerInSync = false
        } else if oneIn(2) {
            writeSome(server)
        }
        stop(index, losesPower: !(knobs.killsProcesses && oneIn(2)))
    }

    /// One step of an orderly stop.
    func drain(_ server: LiveServer) {
        var isOver = false
        step(server) { core, now, effects in isOver = core.drain(at: now, into: &effects) }
        guard isOver else {
            return schedule(
                .drain(server.member, life: server.life),
                in: 1000 * DrainStage.intervalMilliseconds)
        }
        statistics[.drains] += 1
        stop(server.member, losesPower: false)
        if now >= faultsEnd { schedule(.start(server.member), in: 0) }
    }

    /// Kills the process in the middle of its disk operations, while the machine stays up.
    func kill(_ index: Int) {
        guard let server = members[index].server else { return }
        writeSome(server)
        stop(index, losesPower: false)
    }

    private func writeSome(_ server: LiveServer) {
        members[server.member].failPower(after: random.below(14))
        if oneIn(3) { writeNextSnapshot(server) }
        writeOrders(server, limit: 8)
    }

    func stop(_ index: Int, losesPower: Bool = true) {
        let member = members[index]
        guard let server = member.server else { return }
        note("\(member.id) crashes as \(server.core.role)")
        statistics[.crashes] += 1
        availability.changedAt = now
        member.server = nil
        (member.pausedUntil, member.busyUntil) = (nil, 0)
        let backlog = member.backlog
        member.backlog = []
        if losesPower {
            member.losePower()
        } else {
            statistics[.processesKilled] += 1
            for disk in member.disks { disk.losesProcess() }
        }
        checker.crashed(index)
        dropLinks(of: server)
        // Deliver the member's queued events, which now find it down.
        for event in backlog { perform(event) }
        schedule(.start(index), in: knobs.tick / 10 + upTo(Int64(knobs.faultLength)))
    }

    func pause(_ index: Int, until end: Int64) {
        let member = members[index]
        guard member.server != nil, member.pausedUntil == nil else { return }
        statistics[.pauses] += 1
        note("\(member.id) is paused until \(Journal.milliseconds(end))")
        member.pausedUntil = end
        schedule(.resume(index), at: end)
    }

    func resume(_ index: Int) {
        let member = members[index]
        if let until = member.pausedUntil, until <= now {
            note("\(member.id) runs on")
            (member.pausedUntil, member.resumedAt) = (nil, now)
        }
        while !member.isStopped(at: now), let next = member.backlog.popFirst() { perform(next) }
    }

    // MARK: Steps

    /// Runs one step of a server's core. This is the only entry point to the core.
    func step(
        _ server: LiveServer,
        _ body: (inout ServerCore, Now, inout StepEffects) -> Void
    ) {
        let member = members[server.member]
        let (before, wasRecovering) = (server.core.role, server.core.dataCondition.isRecovering)
        let (held, resubmitted) = (
            server.core.statistics.connectionsHeld, server.core.statistics.requestsResubmitted
        )
        body(&server.core, member.now(at: now), &server.effects)
        scheduleEndOfRun(server)
        statistics[.connectionsHeld] += server.core.statistics.connectionsHeld - held
        statistics[.requestsResubmitted] += server.core.statistics.requestsResubmitted - resubmitted
        // A member that has served may start recovering only to switch to a different history.
        if !wasRecovering, server.core.dataCondition.isRecovering {
            if !mayHaveTwoHistories, !checker.replicas[server.member].isRecovering {
                fail(.recovery, "\(member.id) distrusts the only history")
            }
            checker.mayLoseData(server.member)
        }
        let role = server.core.role
        if role != before {
            (server.touched, server.roleSince, server.hasMetLeader) = ([], now, false)
            if before == .leading { server.ledUntil = now }
            note("\(member.id) is \(role), was \(before); its tree is at \(server.last)")
        }
        server.core.checkProtocolInvariants()
        if knobs.changesSettings { checkSettings(of: server) }
        file(server, wasLeading: before == .leading)
        observe(server, before)
        setTimer(server)
    }

    /// Puts the effects of a step into their queues.
    private func file(_ server: LiveServer, wasLeading: Bool) {
        var disk: [StepEffects.Disk] = []
        var peers: [StepEffects.Peer] = []
        var listed: [ConnectionID] = []
        swap(&disk, &server.effects.disk)
        swap(&peers, &server.effects.peers)
        swap(&listed, &server.effects.clients)
        for notice in server.effects.notices { handleNotice(notice, of: server) }
        server.effects.notices.removeAll()
        journal.mix(Int64(disk.count) << 32 | Int64(peers.count) << 16 | Int64(listed.count))
        for order in disk {
            guard case .append(let run) = order else {
                server.orders.append(order)
                continue
            }
            for var piece in cut(run) {
                if wasLeading { piece = withInjectedBug(piece, by: server) }
                for proposal in piece { observe(proposal, of: server, isOwn: wasLeading) }
                server.orders.append(.append(piece))
            }
        }
        if knobs.hasOnlyLoad {
            charge(
                server,
                appended: disk.flatMap { order -> [Proposal] in
                    if case .append(let run) = order { Array(run) } else { [] }
                })
        }
        if !disk.isEmpty { wakeDisk(server) }
        for order in peers { carryOut(order, of: server) }
        for id in listed {
            let delay = upTo(300)
            schedule(.outbox(id, server.member, life: server.life), in: delay)
        }
    }

    private func handleNotice(_ notice: StepEffects.Notice, of server: LiveServer) {
        let id = members[server.member].id
        switch notice {
        case .digestMismatch(let zxid):
            fail(.equalDigests, "the tree of \(id) is not what its author had after \(zxid)")
        case .unreadableTransaction(let zxid, let error):
            fail(.codec, "\(id) cannot read transaction \(zxid): \(error)")
        case .readOnlyBegun:
            note("\(id) serves clients that only read")
            statistics[.readOnlySpells] += 1
        case .drainIncomplete(let count) where knobs.hasOnlyHiccups:
            fail(.drainAnswersWrites, "\(id) stops with \(count) connections unanswered")
        case .sessionExpired(let session, _):
            // The run with its closeSession may end only after the session has been heard of again.
            server.silenceAtExpiry[session] = silence(of: session, at: server)
        case .connectionEnded(let ended) where ended.end.isWrongPassword:
            statistics[.takeoversRefused] += 1
        case .settingsApplied(_, let isNodeNew): if isNodeNew { statistics[.settingsApplied] += 1 }
        case .treeFull: statistics[.fullTrees] += 1
        case .quorum(let report):
            note("\(id) reports \(report)")
            if case .handingOver = report {
                statistics[.priorityHandOvers] += 1
                availability.handedOverAt = now
            }
            judge(report, of: server)
            checkUndisturbed(report, of: server)
        case .quotaExceeded, .roleChanged, .sequenceNumbers, .connectionEnded,
            .audited, .treeChanged, .loginFailed, .kerberosToken, .multiReadRefused,
            .extensionsBlocked, .supportersChanged, .drainIncomplete, .endingSessions,
            .topLevelNodeRefused, .tenantRefused:
            break
        }
    }

    // MARK: The timer

    func setTimer(_ server: LiveServer) {
        let time = members[server.member].now(at: now).monotonicMilliseconds
        if let due = server.timer.schedule(for: server.core, at: time) {
            scheduleTimer(due, server)
        }
    }

    private func scheduleTimer(_ due: Int64, _ server: LiveServer) {
        let time = max(now + 1, members[server.member].clock.time(of: due))
        schedule(.timer(server.member, life: server.life, due: due), at: time)
    }

    func timerFired(_ due: Int64, at server: LiveServer) {
        switch server.timer.fired(
            due, at: members[server.member].now(at: now).monotonicMilliseconds)
        {
        case .ignore: break
        case .awaitGrace(let end):
            scheduleTimer(end, server)
            if sabotage == .resumesSilently { return }
            step(server) { core, now, effects in
                core.step(.quorum(.resumed), at: now, into: &effects)
            }
        case .fire:
            step(server) { core, now, effects in core.step(.deadlinePassed, at: now, into: &effects)
            }
        }
    }
}

extension ConnectionEnd {
    fileprivate var isWrongPassword: Bool {
        if case .wrongPassword = self { true } else { false }
    }
}
