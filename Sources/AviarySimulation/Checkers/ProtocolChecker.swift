import AviaryWire
import NIOCore
import Zab

/// Checks the transactions that members propose, apply and store against ZAB's invariants.
///
/// Source of the names: `Zab.tla`, ZooKeeper's specifications.
struct ProtocolChecker {
    /// The voters of the last committed configuration.
    var voters: [Int]
    private let knobs: Knobs
    private var isReconfigured = false
    let mayLead: (Int) -> Bool
    /// In simulated microseconds.
    var now: Int64 = 0
    /// The first violation.
    private(set) var violation: Violation?
    var ledger = Ledger()
    var history: History
    var replicas: [ReplicaModel]
    /// The logs that members had synced to disks that were replaced.
    var lostDisks: [(member: Int, durable: Ledger.Place)] = []
    /// The end of a single server's history before it grew into an ensemble.
    var grown = Ledger.Place.start
    /// Why histories were abandoned.
    var losses: [Loss] = []
    /// The ends of the abandoned histories.
    var abandoned: [Ledger.Place] = []
    /// How often a rollback has given an epoch a second leader, whose history conflicts with the
    /// first leader's.
    private var reusedEpochs = 0
    /// How often the history has forked.
    var forkCount: Int { losses.count + reusedEpochs }
    /// `ReplicaModel.restoredAt` of the surviving history.
    private(set) var restoredAt: Int64 = 0
    /// Whether a quorum of voters has ever been without data at the same time.
    var hadLostQuorum = false
    /// Whether a member's files have been rolled back in a way that it cannot detect.
    var hadRollback = false
    /// The members whose file `lineage` was damaged.
    var damagedLineages: Set<Int> = []
    /// Whether a member may commit a transaction that is still queued for its own disk.
    var allowsDiskBypass = true
    let emptyModel: TreeModel
    /// How long a quorum of new voters waits for the remaining voters; nil means forever.
    let foundingWait: Int64?
    /// The leader of each epoch.
    private var leaders: [UInt32: Int] = [:]
    private var digests: [Ledger.Place: UInt64] = [:]

    init(_ knobs: Knobs) {
        voters = Array(0..<knobs.voters)
        self.knobs = knobs
        mayLead = knobs.mayLead
        emptyModel = TreeModel(knobs)
        // Allow for a member's clock running fast.
        foundingWait =
            knobs.foundsWithAllVoters ? nil : min(knobs.initLimit * knobs.tick, 10_000_000) * 9 / 10
        history = History(TreeModel(knobs))
        replicas = Array(repeating: ReplicaModel(), count: knobs.members)
    }

    mutating func fail(_ invariant: Violation.Invariant, _ detail: String) {
        if violation == nil {
            violation = Violation(invariant: invariant, detail: detail, time: now)
        }
    }

    func zxid(_ place: Ledger.Place) -> Zxid { ledger[place].zxid }

    // MARK: Leaders

    /// Records that a quorum has accepted a leader's epoch and is being synchronized
    /// (SYNCHRONIZATION).
    mutating func leads(_ epoch: UInt32, by member: Int) {
        if replicas[member].epoch == epoch { return }
        let id = Knobs.id(of: member)
        // After data loss an epoch number may be reused; the leaders' nonces distinguish the two
        // epochs. A standalone server has no epochs.
        if let other = leaders[epoch], !mayHaveForked, replicas.count > 1 {
            let otherID = Knobs.id(of: other)
            if replicas[other].epoch == epoch {
                fail(.leadership1, "\(otherID) and \(id) lead epoch \(epoch)")
            } else {
                fail(.leadership2, "\(otherID) has led epoch \(epoch), and now \(id) does")
            }
        }
        if leaders[epoch] != nil, hadRollback { reusedEpochs += 1 }
        leaders[epoch] = member
        replicas[member].epoch = epoch
        (replicas[member].acknowledgers, replicas[member].formerSupporters) = ([], [])
    }

    /// Records that a learner has sent the ACK of NEWLEADER.
    mutating func acknowledges(_ epoch: UInt32, of leader: Int, by member: Int) {
        if replicas[leader].epoch == epoch { replicas[leader].acknowledgers.insert(member) }
    }

    mutating func roleEnded(_ member: Int) { replicas[member].epoch = nil }

    /// Records that a quorum has a leader's history, which is thereby committed (BROADCAST).
    mutating func established(_ epoch: UInt32, by member: Int) {
        leads(epoch, by: member)
        // The event may be late, so a later epoch may already be established.
        let log = replicas[member].log
        let isLate = epoch < history.last.epoch && ledger.holds(history.end, log)
        let earlier = mayHaveForked ? history.end : history.end(before: epoch)
        if !ledger.holds(log, earlier), !givesUpHistory(for: member), !(mayHaveForked && isLate) {
            fail(
                .primaryIntegrity,
                "\(Knobs.id(of: member)) leads epoch \(epoch) with a history up to"
                    + " \(zxid(replicas[member].log)), and \(zxid(earlier)) was committed before")
        }
        if ledger.holds(log, history.end) { restoredAt = replicas[member].restoredAt }
        // A history is no longer abandoned if the new leader still had it on disk.
        abandoned.removeAll { ledger.holds(log, $0) }
        deliver(replicas[member].log, by: member)
    }

    mutating func proposed(_ proposal: Proposal, by member: Int) {
        if replicas[member].epoch != proposal.zxid.epoch {
            fail(
                .integrity,
                "\(Knobs.id(of: member)) proposes \(proposal.zxid), not being its leader")
        }
        let last = zxid(replicas[member].log)
        if proposal.zxid <= last {
            fail(.integrity, "\(Knobs.id(of: member)) proposes \(proposal.zxid) after \(last)")
        }
        ledger.propose(proposal.zxid, proposal.bytes, after: replicas[member].log)
        logged(proposal, by: member)
    }

    // MARK: Deliveries

    /// Records that a member has applied its log up to a zxid.
    mutating func applied(upTo zxid: Zxid, by member: Int) {
        while let first = replicas[member].pending.first, first.zxid <= zxid {
            replicas[member].pending.removeFirst()
            replicas[member].tree = first.place
            if replicas[member].isServing { deliver(first.place, by: member) }
        }
    }

    /// Records whether a member serves. A serving member treats everything in its tree as
    /// committed.
    mutating func serves(_ member: Int, _ isServing: Bool) {
        replicas[member].isServing = isServing
        guard isServing else { return }
        deliver(replicas[member].tree, by: member)
        (replicas[member].isRecovering, replicas[member].wasEmptied) = (false, false)
        (replicas[member].damagedLog, replicas[member].emptySince) = (nil, nil)
    }

    /// Records that a member has begun to serve. Unless it has diverged, it is now on the latest
    /// fork.
    mutating func joined(_ member: Int) {
        if !isAstray(member) { replicas[member].forksSeen = forkCount }
    }

    /// Checks that trees with the same history have the same digest.
    mutating func compare(_ digest: UInt64, by member: Int) {
        let place = replicas[member].tree
        if let known = digests[place], known != digest {
            fail(
                .equalDigests,
                "the tree of \(Knobs.id(of: member)) at \(zxid(place)) is not that of others there")
        }
        digests[place] = digest
    }

    /// Records that a member treats a history as committed.
    private mutating func deliver(_ end: Ledger.Place, by member: Int) {
        if isAstray(member) || isGivenUp(end) { return }
        replicas[member].known = end
        var places: [Ledger.Place] = []
        var place = end
        while !isCommitted(place) {
            places.append(place)
            place = ledger[place].previous
        }
        while violation == nil, let place = places.popLast() { commit(place, by: member) }
    }

    private func isCommitted(_ place: Ledger.Place) -> Bool {
        let count = ledger[place].count
        return count == 0
            || count <= history.entries.count && history.entries[count - 1].place == place
    }

    /// Checks the transaction at this log position and records it as committed. Called when the
    /// first member delivers it.
    private mutating func commit(_ place: Ledger.Place, by member: Int) {
        let entry = ledger[place]
        let id = Knobs.id(of: member)
        if let (invariant, reason) = objection(to: entry) {
            return fail(invariant, "\(id) delivers \(entry.zxid) \(reason)")
        }
        checkSafety(of: place, deliveredBy: id)
        if !allowsDiskBypass, !hasSynced(member, place) {
            fail(.committedIsDurable, "\(id) delivers \(entry.zxid) before its own disk has it")
        }
        guard let proposal = entry.proposal else { return }
        if let next = Self.voters(after: proposal) {
            voters = next
            isReconfigured = true
            // A reconfiguration must be durable on a quorum of the new voters as well as the old.
            checkSafety(of: place, deliveredBy: id)
        }
        var reader = JuteReader(proposal.readableBytesSpan)
        do throws(WireError) {
            let transaction = try LogEntry(from: &reader)
            // Aviary can read a check transaction outside a multi, but Apache's servers cannot.
            if transaction.header.type == .check {
                fail(
                    .codec, "transaction \(entry.zxid) is a check, which Apache's do not read")
            }
            if let (invariant, detail) = history.commit(transaction, at: place) {
                fail(invariant, detail)
            }
        } catch {
            fail(.codec, "transaction \(entry.zxid) cannot be read: \(error)")
        }
    }

    /// While the members' files differ, a leader may count by either list.
    func isQuorum(_ holders: [Int]) -> Bool {
        if knobs.editsLists, 2 * holders.count(where: { $0 != voters.last }) > voters.count - 1 {
            return true
        }
        return isReconfigured ? 2 * holders.count > voters.count : knobs.isQuorum(holders)
    }

    /// The voters after a reconfiguration; nil for any other transaction.
    private static func voters(after proposal: ByteBuffer) -> [Int]? {
        var reader = JuteReader(proposal.readableBytesSpan)
        guard let entry = try? LogEntry(from: &reader), entry.header.type == .reconfig,
            case .setData(_, let text?, _) = entry.txn
        else { return nil }
        let lines = String(decoding: text, as: UTF8.self).split(separator: "\n")
        return lines.filter { $0.contains(":participant") }.compactMap {
            Int($0.dropFirst("server.".count).prefix { $0 != "=" }).map { $0 - 1 }
        }
    }

    /// The invariant that a delivery violates, given the earlier deliveries.
    private func objection(to entry: Ledger.Entry) -> (Violation.Invariant, String)? {
        guard ledger.wasProposed(entry.hash) else { return (.integrity, "as nobody proposed it") }
        guard entry.count <= history.entries.count else {
            let last = history.last
            let isNext =
                entry.zxid == last.next || entry.zxid.epoch > last.epoch && entry.zxid.counter == 1
            if entry.proposal != nil, isNext { return nil }
            let isLate = entry.zxid.epoch < last.epoch
            return (isLate ? .globalPrimaryOrder : gap(last, entry.zxid), "after \(last)")
        }
        let rival = history.entries[entry.count - 1].zxid
        let reason = "where \(rival) was delivered"
        guard let other = history.place(of: entry.zxid), ledger[other].hash == entry.hash else {
            // Each of the two servers has delivered a transaction that the other has not.
            return (.agreement, reason)
        }
        let isRepeated = ledger[other].count < entry.count
        return (isRepeated ? .prefixConsistency : gap(rival, entry.zxid), reason)
    }

    /// The invariant violated by delivering `second` without its predecessors.
    private func gap(_ first: Zxid, _ second: Zxid) -> Violation.Invariant {
        first.epoch == second.epoch ? .localPrimaryOrder : .totalOrder
    }
}
