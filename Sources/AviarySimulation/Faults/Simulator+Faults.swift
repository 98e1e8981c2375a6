import AviaryCore
import AviaryWire
import Zab

/// Fault injection.
extension Simulator {
    func injectRandomFault() {
        guard now < faultsEnd else { return heal() }
        if knobs.hasOnlyHiccups { return injectHiccup() }
        schedule(
            .injectFault, in: min(knobs.tick / 2 + upTo(Int64(knobs.faultGap)), faultsEnd - now))
        if knobs.hasOnlyLoad { return addLoad() }
        if isPowerFailing { return failPower() }
        if knobs.hasIdleClient, oneIn(5), let wire = clients.last?.wire {
            return mute(wire[.acceptor].node, until: faultEnd)
        }
        if knobs.editsLists, oneIn(3) { return editList(of: random.below(members.count)) }
        if knobs.losesDisks, oneIn(5) { return changeDisks() }
        if knobs.damagesFiles, oneIn(4) { return damageSomebody() }
        if knobs.transfersLeader, oneIn(4), let leader { return transferLeadership(from: leader) }
        if knobs.drains, oneIn(6) {
            let member = members[(oneIn(2) ? leader : nil) ?? random.below(members.count)]
            return schedule(.drain(member.index, life: member.life), in: 0)
        }
        if knobs.hasPriorities, knobs.realTimeouts, oneIn(8) {
            return carryOut(.fill(.member(random.below(members.count)), for: faultEnd - now))
        }
        if knobs.reordersSectors, oneIn(3) { return tearBatch() }
        if knobs.realTimeouts, oneIn(3) { return beginGrayFailure() }
        if knobs.syncsOften, oneIn(3), let leader { return depose(leader, until: faultEnd) }
        if knobs.killsProcesses, oneIn(4) { return killEverybody() }
        if knobs.crashesOnly { return crashSomebody() }
        switch random.below(14) {
        case 0...2: crashSomebody()
        case 3: cutPair(isOneWay: false)
        case 4: cutPair(isOneWay: true)
        case 5: isolate(random.below(members.count))
        case 6: if let leader { isolate(leader) }
        case 7: pause(random.below(members.count), until: faultEnd)
        case 8: stallDisk(random.below(members.count))
        case 9: breakLinks()
        case 10: swizzle()
        case 11: cutClient()
        case 12: moveWallClock()
        default: if oneIn(4) { failPower() } else if let leader { pause(leader, until: faultEnd) }
        }
    }

    /// One short fault, after which the ensemble has time to recover completely.
    private func injectHiccup() {
        schedule(.injectFault, in: min(8_000_000 + upTo(1_000_000), faultsEnd - now))
        guard isServing, let leader, now + 4_000_000 < faultsEnd else { return }
        let victim = oneIn(4) ? random.below(members.count) : leader
        switch random.below(5) {
        case 0 where knobs.drains && oneIn(2): carryOut(.drain(.member(victim)))
        case 0: carryOut(.stop(.member(victim), for: 3_000_000))
        case 1: pause(victim, until: now + 3_000_000)
        case 2: carryOut(.isolate(.member(victim), for: 1_000_000))
        case 3: transferLeadership(from: leader)
        default: breakLinks()
        }
    }

    /// The end time for a fault that begins now.
    private var faultEnd: Int64 {
        min(now + knobs.tick / 2 + upTo(Int64(knobs.faultLength)), faultsEnd)
    }

    var leader: Int? {
        let leaders = members.indices.filter { members[$0].role == .leading }
        return leaders.isEmpty ? nil : leaders[random.below(leaders.count)]
    }

    func transferLeadership(from index: Int) {
        guard let server = members[index].server, members[index].pausedUntil == nil else { return }
        note("\(members[index].id) is asked to hand over")
        statistics[.leaderTransfers] += 1
        availability.changedAt = now
        let successor = oneIn(2) ? nil : members[random.below(members.count)].id
        let event = QuorumPeer.Event.handOverRequested(
            epoch: Int64(server.last.epoch), successor: successor)
        // Followers see the hand-over request in their trees, unless they lag, so most of them get
        // the event too.
        let informed = members.filter { $0.index == index || $0.pausedUntil == nil && !oneIn(8) }
        for member in informed.compactMap(\.server) {
            step(member) { core, now, effects in core.step(.quorum(event), at: now, into: &effects)
            }
        }
    }

    /// The operator changes the members in one `zoo.cfg`, and restarts that server.
    func editList(of index: Int) {
        guard knobs.editsLists, !checker.history.entries.isEmpty else { return }
        note("the member list of \(members[index].id) is edited")
        statistics[.listsEdited] += 1
        stop(index, losesPower: false)
        members[index].quorum.ensemble = knobs.list(of: index, isEdited: true)
        schedule(.start(index), in: upTo(knobs.tick))
    }

    private func crashSomebody() {
        if oneIn(2), let leader { crash(leader) } else { crash(random.below(members.count)) }
    }

    /// Kills all processes, which restart with unsynced data still in the page cache. The next
    /// fault is a power failure.
    private func killEverybody() {
        note("all processes are killed")
        for index in members.indices { kill(index) }
        isPowerFailing = true
    }

    /// Lets a batch of several sectors gather on one disk or on all, and then fails their power.
    private func tearBatch() {
        let (victim, delay) = (
            oneIn(3) ? nil : random.below(members.count), min(knobs.tick, 400_000)
        )
        guard now + delay < faultsEnd else { return }
        for member in members where victim ?? member.index == member.index {
            member.diskStalledUntil = max(member.diskStalledUntil, now + delay + 1)
        }
        for client in clients where client.phase == .established && !isIdle(client) {
            for _ in 0..<4 { client.ask(client.makeWrite(padding: 250), self) }
        }
        schedule(.crash(victim), in: delay)
    }

    /// All machines lose power at once.
    func failPower() {
        isPowerFailing = false
        statistics[.powerFailures] += 1
        note("the power fails")
        for member in members {
            if member.server == nil { member.losePower() } else { crash(member.index) }
        }
    }

    // MARK: Links

    private func cutPair(isOneWay: Bool) {
        let one = random.below(members.count)
        let other = random.below(members.count)
        if one == other { return }
        cut(one, other, until: faultEnd, isOneWay: isOneWay, breaks: oneIn(3))
    }

    /// Cuts a member off from all other members, and from some of the clients.
    private func isolate(_ index: Int) {
        let end = faultEnd
        let isOneWay = oneIn(4)
        let breaks = oneIn(3)
        for other in members.indices where other != index {
            cut(index, other, until: end, isOneWay: isOneWay, breaks: breaks)
        }
        for client in clients where oneIn(3) {
            cut(index, members.count + client.index, until: end, isOneWay: false, breaks: false)
        }
    }

    /// A one-way partition: the member receives packets, but its own are not delivered.
    func mute(_ index: Int, until end: Int64) {
        for other in members.indices where other != index {
            cut(index, other, until: end, isOneWay: true, breaks: false)
        }
    }

    /// Simulates a firewall that rejects packets to the leader: its learners see their connections
    /// close at once, while the leader receives nothing.
    func depose(_ index: Int, until end: Int64) {
        for other in members where other.index != index {
            cut(index, other.index, until: end, isOneWay: false, breaks: false)
            guard other.pausedUntil == nil, let wire = other.server?.leader,
                wire[.acceptor].node == index,
                wire.state == .open, !wire[.initiator].isGone
            else { continue }
            receiveEnd(of: wire, .initiator)
        }
    }

    private func cutClient() {
        let client = members.count + random.below(clients.count)
        let end = faultEnd
        for index in members.indices where oneIn(2) {
            cut(client, index, until: end, isOneWay: oneIn(4), breaks: false)
        }
    }

    /// Partitions two nodes for a while. Their connections stall or break.
    func cut(_ one: Int, _ other: Int, until end: Int64, isOneWay: Bool, breaks: Bool) {
        note(
            "nothing passes from \(name(of: one)) to \(name(of: other))"
                + (isOneWay ? "" : " or back") + " until \(Journal.milliseconds(end))")
        statistics[.cuts] += 1
        network.cut(from: one, to: other, until: end)
        if !isOneWay { network.cut(from: other, to: one, until: end) }
        if breaks { breakLink(one, other) }
    }

    private func name(of node: Int) -> String {
        node < members.count ? "\(members[node].id)" : clients[node - members.count].name
    }

    private func breakLinks() {
        let one = random.below(members.count)
        let other = random.below(members.count)
        if one == other { return }
        note("the links between \(members[one].id) and \(members[other].id) break")
        breakLink(one, other)
    }

    func breakLink(_ one: Int, _ other: Int) {
        guard one < members.count, other < members.count else { return }
        statistics[.linksBroken] += 1
        availability.changedAt = now
        breakElection(one, other)
        for (learner, leader) in [(one, other), (other, one)] {
            guard let wire = members[learner].server?.leader, wire[.acceptor].node == leader,
                wire.state == .open
            else { continue }
            breakOff(wire, within: 2 * knobs.tick)
        }
    }

    /// Cuts off a random subset of the members, and reconnects them at different times.
    private func swizzle() {
        note("some members are clogged one by one")
        for index in members.indices where oneIn(2) {
            let end = faultEnd
            for other in members.indices where other != index {
                network.cut(from: index, to: other, until: end)
                network.cut(from: other, to: index, until: end)
            }
        }
    }

    // MARK: Disks and clocks

    private func stallDisk(_ index: Int) {
        let end = faultEnd
        note("the disk of \(members[index].id) stalls until \(Journal.milliseconds(end))")
        if knobs.diskFaults && oneIn(2) {
            statistics[.diskFaults] += 1
            members[index].diskFaultsUntil = end
        } else {
            statistics[.diskStalls] += 1
            members[index].diskStalledUntil = max(members[index].diskStalledUntil, end)
        }
    }

    /// Starts a gray failure: the member stays up, but its disk, link or quorum port is slow or
    /// broken.
    private func beginGrayFailure() {
        let faults: [(String, ReferenceWritableKeyPath<SimulatedMember, Int64>)] = [
            ("a hanging disk", \.diskStalledUntil), ("a slow disk", \.diskSlowUntil),
            ("a full disk", \.diskFullUntil), ("a slow link", \.linkSlowUntil),
            ("a blocked quorum port", \.portBlockedUntil),
        ]
        // These are too fast for any timeout to notice them.
        let slowness: Int64? =
            oneIn(3) ? [20_000, 100_000, 200_000, 500_000][random.below(4)] : nil
        let (name, until) = faults[slowness == nil ? random.below(faults.count) : 1]
        // A slow link affects learners, so do not favour the leader. It lasts until all faults end,
        // because its backlog takes a while to build up.
        let isLink = until == \.linkSlowUntil
        let member = members[(!isLink && oneIn(2) ? leader : nil) ?? random.below(members.count)]
        member[keyPath: until] = max(member[keyPath: until], isLink ? faultsEnd : faultEnd)
        if until == \.diskSlowUntil { member.diskSlowness = slowness ?? 2_000_000 }
        note("\(member.id) has \(name) until \(Journal.milliseconds(member[keyPath: until]))")
    }

    private func moveWallClock() {
        statistics[.clockJumps] += 1
        let index = random.below(members.count)
        members[index].clock.wallOffset += Int64(random.below(40_000_000)) - 20_000_000
    }

    // MARK: The end

    /// Ends all faults and restarts all members. The ensemble then has a limited time to recover.
    func heal() {
        note("all faults end")
        // The operator finishes, since nobody follows a leader that is missing from its file.
        for member in members
        where statistics[.listsEdited] > 0
            && member.quorum.ensemble != knobs.list(of: member.index, isEdited: true)
        {
            editList(of: member.index)
        }
        for member in members where member.server == nil { schedule(.start(member.index), in: 0) }
        ending = .healed(limit: now + knobs.recoveryLimit)
        healedAt = now
        for client in clients { client.hasWrittenSince = false }
    }

    /// The earliest time at which clients stop writing.
    var calmEnd: Int64 { faultsEnd + Int64(knobs.calmTicks) * knobs.tick }

    func isHealed(since time: Int64) -> Bool { healedAt.map { time >= $0 } ?? false }

    /// Checks the progress of the run's final phase.
    func inspect() {
        schedule(.inspect, in: knobs.tick)
        // The members that lost data may be a quorum of a configuration that was proposed since.
        // A voter that is removed by hand takes its data with it.
        let removed =
            knobs.removesVoterByHand && statistics[.listsEdited] > 0 ? knobs.voters - 1 : nil
        if checker.replicas.contains(where: { $0.damagedLog != nil }),
            areRecoveringAQuorum(with: removed)
        {
            checker.hadLostQuorum = true
        }
        switch ending {
        case .faults, .done: break
        case .healed(let limit):
            if now < calmEnd { return }
            if isServing, !hasFollowerOfFormerLeader, clients.contains(where: \.hasWrittenSince) {
                note("the ensemble serves again")
                ending = .quiet(limit: now + knobs.recoveryLimit)
            } else if now > limit {
                if keepsOneHistory() {
                    ending = .healed(limit: now + 2 * knobs.recoveryLimit)
                } else {
                    fail(.liveness, "faults ended, and the ensemble does not serve: \(roles)")
                }
            }
        case .quiet(let limit):
            if isEqual {
                checkTrees()
                ending = .done
            } else if now > limit {
                fail(.liveness, "faults ended, and the members do not become equal: \(roles)")
            }
        }
    }

    var roles: String {
        members.map { member in
            guard let server = member.server else { return "\(member.id) is down" }
            return "\(member.id) is \(server.core.role) at"
                + " \(server.core.tree.lastProcessedZxid)"
                + (server.core.waiting.map { " and waits for \($0)" } ?? "")
        }.joined(separator: ", ")
    }

    var isServing: Bool {
        let leading = members.filter { $0.role == .leading }
        return leading.count == 1 && members.allSatisfy { $0.role.map { $0 != .looking } ?? false }
    }

    private var hasFollowerOfFormerLeader: Bool {
        members.contains { member in
            guard case .following(let id) = member.role else { return false }
            return !members.contains { $0.id == id && $0.role == .leading }
        }
    }

    private var isEqual: Bool {
        guard isServing, clients.allSatisfy(\.pending.isEmpty) else { return false }
        return members.allSatisfy { member in
            member.server.map { server in
                !server.core.isDraining
                    && checker.replicas[member.index].tree == checker.history.end
                    && !server.isDiskBusy
            } ?? false
        }
    }

    /// Checks each tree against the committed history.
    private func checkTrees() {
        let history = checker.history
        for member in members {
            guard let server = member.server else { continue }
            server.core.checkInvariants()
            var walk = server.core.tree.snapshot.sorted
            var count = 0
            while let node = walk.next() {
                let path = Path(walk.path)
                let isOfServer = ReservedPath.covers(path) && path != ReservedPath.settings
                if path.bytes.isEmpty || isOfServer { continue }
                count += 1
                let expected = history.model.node(path, at: history.last)
                if expected?.data != node.data
                    || expected?.owner.rawValue != node.clientStat.ephemeralOwner
                {
                    fail(.treeIsHistory, "\(member.id) has \(path), which the history has not")
                }
            }
            if count != history.model.count {
                fail(
                    .treeIsHistory,
                    "\(member.id) has \(count) nodes, and the history \(history.model.count)")
            }
        }
    }
}
