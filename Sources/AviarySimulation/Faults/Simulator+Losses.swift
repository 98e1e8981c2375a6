import AviaryCore
import AviaryStorage
import AviaryWire
import Zab

/// Disks that are replaced while their server is down.
extension Simulator {
    enum Replacement {
        case empty
        /// The disk as `aviary data set-aside` leaves it.
        case setAside
        /// The disk as of its last backup.
        case backup
        /// The disk of a member of another ensemble.
        case foreign
        /// The disk after `aviary restore` of the last backup.
        case restoration
    }

    /// Backs up a random member's disk, or replaces it.
    func changeDisks() {
        let index = random.below(members.count)
        guard mayLoseData(of: index) else { return }
        guard knobs.breaksAssumptions else {
            return replaceDisk(of: index, by: oneIn(4) ? .setAside : .empty)
        }
        if knobs.reconfigures {
            return replaceDisk(of: index, by: [.empty, .setAside, .foreign][random.below(3)])
        }
        switch random.below(8) {
        case 0...2: backUp(index)
        case 3: replaceDisk(of: index, by: .restoration)
        case 4, 5: replaceDisk(of: index, by: oneIn(4) ? .setAside : .empty)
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
        member.backup = (member.image, replica, member.batchTimes)
        note("the disk of \(member.id) is copied")
    }

    func replaceDisk(of index: Int, by replacement: Replacement) {
        let member = members[index]
        if replacement == .restoration, member.backup == nil { backUp(index) }
        if replacement == .backup || replacement == .restoration, member.backup == nil { return }
        stop(index)
        note("\(member.id) gets another disk: \(replacement)")
        switch replacement {
        case .empty, .setAside:
            statistics[.disksEmptied] += 1
            let list = member.image.files.first { $0.name == StoredMembership.name }?.bytes ?? []
            let left = replacement == .setAside ? [(name: FormerMembers.name, bytes: list)] : []
            exchangeDisk(of: index, for: SimulatedDisk.Image(files: left), ReplicaModel())
            checker.replicas[index].wasEmptied = true
        case .backup:
            guard let (image, replica, batchTimes) = member.backup else { return }
            statistics[.disksRestored] += 1
            exchangeDisk(of: index, for: image, replica)
            // The copy may be from just after a crash that tore a batch.
            member.batchTimes = batchTimes
            rollBack()
        case .restoration:
            guard let (image, replica, _) = member.backup,
                let (restored, last, epoch) = restore(image)
            else { return }
            statistics[.disksRestored] += 1
            let log =
                replica.isReplacing && replica.received.zxid == last
                ? replica.received.place : replica.log
            exchangeDisk(
                of: index, for: restored, ReplicaModel(at: checker.ledger.last(of: log, upTo: last))
            )
            checker.replicas[index].restoredAt = epoch
            (member.hasOtherHistory, hadOtherHistory) = (true, true)
        case .foreign:
            guard let (image, end) = diskOfAnother(voters: min(3, members.count)),
                !knobs.reconfigures || !couldServe(image, at: index)
            else { return }
            statistics[.foreignDisks] += 1
            // If the other ensemble's history has since become the surviving history, this disk is
            // an old copy of that history, and so a rollback.
            if checker.ledger.common(checker.history.end, end) != .start { rollBack() }
            exchangeDisk(of: index, for: image, ReplicaModel(at: end))
            (member.hasOtherHistory, hadOtherHistory) = (true, true)
        }
    }

    /// Records a rollback: a member has lost data, and cannot detect it.
    func rollBack() {
        statistics[.rollbacks] += 1
        checker.hadRollback = true
    }

    private func exchangeDisk(
        of index: Int, for image: SimulatedDisk.Image, _ replica: ReplicaModel
    ) {
        members[index].image = image
        members[index].damage = nil
        members[index].membership = nil
        members[index].hasOtherHistory = false
        checker.replacesDisk(of: index, by: replica)
    }

    /// - Returns: the restored files, their last transaction and their new epoch; nil if the copy
    ///   has no transaction or cannot be restored.
    private func restore(_ image: SimulatedDisk.Image) -> (SimulatedDisk.Image, Zxid, epoch: Int64)?
    {
        let source = SimulatedFiles(disk: SimulatedDisk(directory: "backup", seed: 1))
        var target = SimulatedFiles(disk: SimulatedDisk(directory: "restored", seed: 1))
        source.disk.becomes(image)
        do throws(StorageError) {
            var restoration = Restoration(.init(recovery: Recovery.Settings(hashSeed: 1)))
            var tree = try restoration.prepare(snapshots: source, logs: source)
            let last = tree.lastProcessedZxid
            // Advance the time by a day for each restore, because the new epoch depends on the
            // clock.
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

    /// Simulates another ensemble, and returns the disk of one of its members. That ensemble's
    /// history is added to the checker's ledger.
    private func diskOfAnother(voters: Int) -> (SimulatedDisk.Image, Ledger.Place)? {
        let settings = [
            ("voters", voters), ("observers", 0), ("faultTicks", 12), ("leaderServes", 1),
            ("tickMilliseconds", Int(knobs.tickMilliseconds)), ("sessionTicks", knobs.sessionTicks),
            ("localSessions", knobs.localSessions ? 1 : 0), ("losesDisks", 0), ("grows", 0),
            ("reconfigures", knobs.reconfigures && voters > 1 ? 1 : 0), ("observerMasters", 0),
            ("inheritsACLs", knobs.inheritsACLs ? 1 : 0),
            // Settings that scale with the tick.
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

    /// Starts the run as a single server that grows into an ensemble.
    func beginGrown() {
        guard let (image, end) = diskOfAnother(voters: 1) else { return }
        // That server ran without peers, but started as a member does.
        let files = image.files.filter { $0.name != EpochFiles.member }
        members[0].image = SimulatedDisk.Image(files: files)
        checker.begins(with: end, at: 0)
    }

    /// Whether a member may lose its data. During reconfigurations the checkers can follow only one
    /// history, so losses stay within the assumptions of Sources/Zab/protocol.md: the members that lost
    /// data never form a quorum of any configuration that a member uses, or would use after losing
    /// its disk.
    func mayLoseData(of index: Int) -> Bool {
        guard knobs.reconfigures || !knobs.breaksAssumptions else { return true }
        if members.contains(where: \.hasOtherHistory) { return false }
        return !areRecoveringAQuorum(with: index)
    }

    /// Whether the recovering members, together with `other`, are a quorum of any configuration in
    /// use.
    func areRecoveringAQuorum(with other: Int? = nil) -> Bool {
        let lost = members.filter { $0.index == other || checker.replicas[$0.index].isRecovering }
            .map(\.id)
        let memberships = members.flatMap {
            [$0.quorum.membership, $0.membership, $0.server?.core.membership]
        }
        return memberships.flatMap { [$0?.committed, $0?.proposed] }
            .contains { $0?.verifier.isQuorum(lost) == true }
    }

    /// Whether a member with this disk from another ensemble could form a quorum, either alone or
    /// with members that have no data.
    private func couldServe(_ image: SimulatedDisk.Image, at index: Int) -> Bool {
        let files = SimulatedFiles(disk: SimulatedDisk(directory: "foreign", seed: 1))
        files.disk.becomes(image)
        let stored = try? StoredMembership.load(from: files)
        let helpers = members.filter {
            $0.index == index || checker.replicas[$0.index].isRecovering
        }
        return [stored?.committed, stored?.proposed].contains {
            $0?.verifier.isQuorum(helpers.map(\.id)) == true
        }
    }
}
