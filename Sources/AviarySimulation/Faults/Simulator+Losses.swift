import AviaryCore
import AviaryStorage
import AviaryWire
import Zab

/// Disks that are not what their servers have left, and what an operator does about it.
extension Simulator {
    enum Replacement {
        case empty
        /// As it was when it was last copied.
        case backup
        /// That of a member of another ensemble.
        case foreign
        /// What `aviary restore` makes of the last copy.
        case restoration
    }

    /// Copies a disk, or replaces one.
    func changeDisks() {
        let index = random.below(members.count)
        switch random.below(8) {
        case 0...2: backUp(index)
        case 3: replaceDisk(of: index, by: .restoration)
        case 4, 5: replaceDisk(of: index, by: .empty)
        case 6: replaceDisk(of: index, by: .backup)
        default: replaceDisk(of: index, by: .foreign)
        }
    }

    func backUp(_ index: Int) {
        let member = members[index]
        if member.wasDamaged { return }
        var replica = checker.replicas[index]
        replica.isServing = false
        replica.epoch = nil
        member.backup = (member.image, replica)
        note("the disk of \(member.id) is copied")
    }

    func replaceDisk(of index: Int, by replacement: Replacement) {
        let member = members[index]
        if replacement == .restoration, member.backup == nil { backUp(index) }
        if replacement == .backup || replacement == .restoration, member.backup == nil { return }
        stop(index)
        note("\(member.id) gets another disk: \(replacement)")
        switch replacement {
        case .empty:
            statistics[.disksEmptied] += 1
            exchangeDisk(of: index, for: .empty, Replica())
        case .backup:
            guard let (image, replica) = member.backup else { return }
            statistics[.disksRestored] += 1
            exchangeDisk(of: index, for: image, replica)
        case .restoration:
            guard let (image, replica) = member.backup, let (restored, last, epoch) = restore(image)
            else { return }
            statistics[.disksRestored] += 1
            let log =
                replica.isReplacing && replica.received.zxid == last
                ? replica.received.place : replica.log
            exchangeDisk(
                of: index, for: restored, Replica(at: checker.ledger.last(of: log, upTo: last)))
            checker.replicas[index].restoredAt = epoch
        case .foreign:
            statistics[.foreignDisks] += 1
            guard let (image, end) = diskOfAnother(voters: 3) else { return }
            exchangeDisk(of: index, for: image, Replica(at: end))
        }
    }

    private func exchangeDisk(
        of index: Int, for image: SimulatedDisk.Image, _ replica: Replica
    ) {
        members[index].image = image
        members[index].damage = nil
        checker.replacesDisk(of: index, by: replica)
    }

    /// - Returns: the restored files, their last transaction and their new epoch; nil if the copy has none.
    private func restore(_ image: SimulatedDisk.Image) -> (SimulatedDisk.Image, Zxid, epoch: Int64)?
    {
        let source = SimulatedFiles(disk: SimulatedDisk(directory: "backup", seed: 1))
        var target = SimulatedFiles(disk: SimulatedDisk(directory: "restored", seed: 1))
        source.disk.becomes(image)
        do throws(StorageError) {
            var restoration = Restoration(.init(recovery: Recovery.Settings(hashSeed: 1)))
            var tree = try restoration.prepare(snapshots: source, logs: source)
            let last = tree.lastProcessedZxid
            // As if days had passed since the last restore.
            let days = Int64(1 + statistics[.disksRestored])
            let epoch = try RestoredEpoch.choose(
                named: nil, after: try NewestZxid.epoch(snapshots: source, logs: source),
                atMilliseconds: members[0].now(at: now).wallMilliseconds + days * 86_400_000)
            tree.beginEpoch(epoch)
            _ = try Restoration.write(tree.snapshot, epoch: epoch, epochsFrom: source, to: &target)
            return last.counter > 0 ? (target.disk.image, last, epoch) : nil
        } catch {
            note("the copy cannot be restored: \(error.message)")
            return nil
        }
    }

    /// The disk of a member of another ensemble, whose history becomes known to the checker.
    private func diskOfAnother(voters: Int) -> (SimulatedDisk.Image, Ledger.Place)? {
        let settings = [
            ("voters", voters), ("observers", 0), ("faultTicks", 12), ("leaderServes", 1),
            ("tickMilliseconds", Int(knobs.tickMilliseconds)), ("sessionTicks", knobs.sessionTicks),
            ("localSessions", knobs.localSessions ? 1 : 0), ("losesDisks", 0), ("grows", 0),
            ("reconfigures", 0), ("observerMasters", 0),
            // What depends on the length of a tick.
            ("linkDelayMicroseconds", 300), ("diskDelayMicroseconds", 200),
            ("thinkTimeMicroseconds", Int(knobs.tick / 4)),
            ("faultGapMicroseconds", Int(knobs.tick * 6)),
            ("faultLengthMicroseconds", Int(knobs.tick * 2)),
        ]
        let other = Simulator(
            seed: seed ^ 0x5eed << 32, scenario: Scenario(settings: settings), uptime: 0,
            sink: journal.sink.map { sink in { line in sink("in another ensemble: \(line)") } })
        if let violation = other.run().violation {
            fail(violation.invariant, "in another ensemble: \(violation.detail)")
            return nil
        }
        let end = checker.ledger.adopt(other.checker.replicas[0].durable, of: other.checker.ledger)
        return (other.members[0].image, end)
    }

    /// One server has served, and now there are to be several.
    func beginGrown() {
        guard let (image, end) = diskOfAnother(voters: 1) else { return }
        members[0].image = image
        checker.begins(with: end, at: 0)
    }

    // MARK: What servers say

    func judge(_ report: QuorumPeer.Report, of server: LiveServer) {
        let id = members[server.member].id
        switch report {
        case .resigned(.unexpected(let what)), .dismissed(_, _, .unexpected(let what)):
            if knobs.habits.isEmpty {
                fail(.shouldNotBeTriggered, "\(id) is sent what it does not expect: \(what)")
            }
        case .resigned(.voterAhead(let other, let epoch)):
            if !checker.goTogether(server.member, Int(other.rawValue) - 1) {
                fail(
                    .historiesStayApart,
                    "\(id) leads no more because of epoch \(epoch) of \(other), which has another"
                        + " history")
            }
        case .torn: server.isTorn = true
        case .stranger(let disagreement):
            if !checker.hasLosses, !checker.hadBlankVoter, knobs.habits.isEmpty {
                fail(
                    .shouldNotBeTriggered,
                    "\(id) reports a conflict with \(disagreement.other), and no data was lost")
            }
            server.strangers.insert(disagreement.other)
        case .staysOut(let disagreement), .resigned(.committedMissing(let disagreement)):
            server.staysOut = true
            // It may lack an epoch in which nothing was written.
            server.isAhead = disagreement.committed.counter == 0
        case .resigned(.epochPassed): server.isAhead = !members[server.member].isVoter
        default: break
        }
    }

    // MARK: The operator

    /// The faults are over, and some members stay out, or no quorum knows each other. An operator keeps
    /// one history, and sets the data of the others aside.
    ///
    /// - Returns: whether there was something to do.
    func keepsOneHistory() -> Bool {
        guard checker.hasLosses || checker.hadBlankVoter else { return false }
        let kept = leader ?? fullest
        let others = members.indices.filter { index in
            !checker.goTogether(index, kept) || staysOut(index)
                || leader == nil && !areAtOne(index, kept)
        }
        if leader == nil, let group = quorumOfOne {
            fail(.liveness, "\(group) have one history and could serve: \(roles)")
        }
        for index in others where leader != nil && members[index].server?.isAhead != true {
            let ledger = checker.ledger
            let lost =
                members[index].server?.repair == nil
                ? checker.replicas[index] : members[index].beforeDamage
            if lost.restoredAt == checker.replicas[kept].restoredAt,
                ledger.holds(checker.replicas[kept].log, lost.log)
            {
                fail(
                    .liveness,
                    "\(members[index].id) stays out, and \(members[kept].id) has all that it has")
            }
        }
        for index in others {
            note("the data of \(members[index].id) is set aside")
            statistics[.dataSetAside] += 1
            replaceDisk(of: index, by: .empty)
        }
        // Servers rightly refuse a client that has seen a later epoch than an old copy knows.
        if !others.isEmpty, checker.hasRestoredDisks, let last = members[kept].server?.last {
            for client in clients where client.lastZxidSeen.epoch > last.epoch {
                client.beginAnew(self)
            }
        }
        return !others.isEmpty
    }

    private func staysOut(_ index: Int) -> Bool {
        guard let server = members[index].server else { return false }
        return server.core.role == .looking && (server.staysOut || server.isAhead)
    }

    /// The voter that has most of the history that goes on.
    private var fullest: Int {
        let ledger = checker.ledger
        let end = checker.history.end
        let holder = checker.voters.first { ledger.holds(checker.replicas[$0].log, end) }
        return holder ?? checker.voters.max { one, other in
            ledger[checker.replicas[one].log].count < ledger[checker.replicas[other].log].count
        } ?? 0
    }

    /// Voters who are enough to serve, and of whom none takes another for a stranger.
    private var quorumOfOne: [ServerID]? {
        let groups = checker.voters.map { voter in checker.voters.filter { areAtOne(voter, $0) } }
            .filter { group in group.allSatisfy { one in group.allSatisfy { areAtOne(one, $0) } } }
        let size = { (group: [Int]) in group.count { self.checker.replicas[$0].log != .start } }
        for var group in groups {
            // Voters without data side with the largest group, whatever its weight.
            if groups.contains(where: { size($0) > size(group) }) {
                group.removeAll { checker.replicas[$0].log == .start }
            }
            // A voter that has lost its lineage reports no conflict with another ensemble's members.
            let isMixed = group.contains { one in
                members[one].wasDamaged && group.contains { !checker.goTogether(one, $0) }
            }
            if checker.isQuorum(group), !isMixed { return group.map { Knobs.id(of: $0) } }
        }
        return nil
    }

    /// Whether a damaged member waits for transactions that no voter has any more.
    private func isBeyondRepair(_ index: Int) -> Bool {
        let lost = members[index].beforeDamage
        return members[index].server?.repair != nil
            && !checker.voters.contains {
                knobs.mayLead($0) && members[$0].server?.repair == nil
                    && checker.replicas[$0].log != .start
                    && checker.replicas[$0].restoredAt == lost.restoredAt
                    && checker.ledger.holds(checker.replicas[$0].log, lost.known)
            }
    }

    private func areAtOne(_ one: Int, _ other: Int) -> Bool {
        guard let first = members[one].server, let second = members[other].server,
            !first.isTorn, !second.isTorn, !isBeyondRepair(one), !isBeyondRepair(other)
        else { return false }
        return !first.strangers.contains(members[other].id)
            && !second.strangers.contains(members[one].id)
    }

    /// Who was served from a history that does not go on is a new client from here on.
    func beginClientsAnew() {
        note("a history was given up, and its clients begin anew")
        statistics[.historiesGivenUp] += 1
        contract = ClientChecker()
        for client in clients { client.beginAnew(self) }
    }
}
