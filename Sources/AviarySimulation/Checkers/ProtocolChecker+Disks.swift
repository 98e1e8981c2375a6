import AviaryWire
import DequeModule
import Zab

/// Tracks the contents of the members' logs and disks.
extension ProtocolChecker {
    /// Records that a member has appended a proposal to its log.
    mutating func logged(_ proposal: Proposal, by member: Int) {
        let place = ledger.place(of: proposal.bytes, after: replicas[member].log)
        replicas[member].log = place
        replicas[member].pending.append((proposal.zxid, place))
    }

    mutating func persisted(upTo zxid: Zxid, by member: Int) {
        replicas[member].durable = ledger.last(of: replicas[member].log, upTo: zxid)
    }

    /// Checks that a committed transaction is durable on a quorum.
    mutating func checkSafety(of place: Ledger.Place, deliveredBy id: ServerID) {
        let holders = voters.filter { hasSynced($0, place) }
        if isQuorum(holders) { return }
        let names = holders.map { "\(Knobs.id(of: $0))" }.joined(separator: ", ")
        fail(
            .committedIsDurable,
            "\(id) delivers \(zxid(place)), which is safe on the disks of"
                + " \(names.isEmpty ? "nobody" : names) only, of \(voters.count) voters")
    }

    // MARK: Truncation and replacement

    mutating func truncates(after zxid: Zxid, by member: Int) {
        let before = replicas[member].durable
        replicas[member].durable = ledger.last(of: before, upTo: zxid)
        checkSurvival(of: before, in: replicas[member].durable, of: member)
    }

    /// Records that the truncation has reached the disk.
    mutating func hasTruncated(_ member: Int) {
        replicas[member].log = replicas[member].durable
    }

    /// Records that a learner has received its leader's complete snapshot.
    mutating func received(_ place: Ledger.Place, as zxid: Zxid, by member: Int) {
        replicas[member].received = (zxid, place)
    }

    mutating func replaces(_ member: Int) {
        replicas[member].isReplacing = true
        checkSurvival(
            of: replicas[member].durable, in: replicas[member].received.place, of: member)
    }

    /// Records that the leader's snapshot has replaced everything on the disk.
    mutating func hasReplaced(_ member: Int) {
        replicas[member].isReplacing = false
        replicas[member].log = replicas[member].received.place
        replicas[member].durable = replicas[member].received.place
    }

    /// Records that the member has reloaded its tree.
    mutating func hasReplacedTree(_ member: Int) {
        replicas[member].tree = replicas[member].log
        replicas[member].pending.removeAll()
        replicas[member].isServing = false
    }

    // MARK: Crashes

    mutating func crashed(_ member: Int) {
        replicas[member].isServing = false
        roleEnded(member)
    }

    /// Checks that a member that restarts with this last zxid still has everything that was
    /// durable.
    ///
    /// - Parameter committed: the commit point recorded on its disk.
    mutating func recovered(_ last: Zxid, committed: Zxid = .zero, by member: Int) {
        let replica = replicas[member]
        let hasReplaced = replica.isReplacing && replica.received.zxid == last
        let log = hasReplaced ? replica.received.place : replica.log
        let end = ledger.last(of: log, upTo: last)
        let isKnown = last.counter == 0 || zxid(end) == last
        if !isKnown || !(hasReplaced || ledger.holds(end, replica.durable)) {
            fail(
                .durableIsKept,
                "\(Knobs.id(of: member)) had \(zxid(replica.durable)) on its disk, and starts with"
                    + " \(last)")
        }
        (replicas[member].log, replicas[member].durable, replicas[member].tree) = (end, end, end)
        (replicas[member].pending, replicas[member].isReplacing) = ([], false)
        replicas[member].known = ledger.last(of: end, upTo: committed)
        if last <= .zero { replicas[member].emptySince = replica.emptySince ?? now }
    }
}
