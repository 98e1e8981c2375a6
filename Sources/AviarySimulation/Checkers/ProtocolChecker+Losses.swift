import AviaryWire
import NIOCore
import Zab

/// Disks that are replaced, and what may come of it: a quorum that begins anew without transactions
/// that only a lost disk, or a member that was away for long, has. Then there are two histories, and
/// no server may go from one to the other by itself.
extension ProtocolChecker {
    /// - Parameter replica: what was on the disk that is there now.
    mutating func replacesDisk(of member: Int, by replica: Replica) {
        lostDisks.append((member, replicas[member].durable))
        hasRestoredDisks = hasRestoredDisks || replica.durable != .start
        replicas[member] = replica
        replicas[member].isUnseen = true
    }

    /// A member's files were damaged, and nobody knows yet what is left.
    mutating func mayLoseData(_ member: Int) { replicas[member].isUnseen = true }

    /// What an ensemble had before this run.
    mutating func begins(with end: Ledger.Place, at member: Int) {
        replicas[member] = Replica(at: end)
        grown = end
        resume(from: end)
    }

    /// Whether a member has synced a transaction, be it to a disk that is not there any more.
    func hasSynced(_ member: Int, _ place: Ledger.Place) -> Bool {
        ledger.holds(replicas[member].durable, place) || ledger.holds(grown, place)
            || lostDisks.contains { $0.member == member && ledger.holds($0.durable, place) }
    }

    // MARK: Two histories

    /// Whether one of two members has what the other knows to be committed.
    func goTogether(_ one: Int, _ other: Int) -> Bool {
        let beginnings = [one, other].map { ledger.first(of: replicas[$0].log) }
        if replicas[one].restoredAt != replicas[other].restoredAt, !beginnings.contains(.start) {
            return false
        }
        // Each goes on from an epoch that began without the other's.
        if beginnings[0] != beginnings[1], !beginnings.contains(.start) { return false }
        return ledger.holds(replicas[one].log, replicas[other].known)
            || ledger.holds(replicas[other].log, replicas[one].known)
    }

    /// Whether what a member has in its tree is not of the history that goes on.
    func isAstray(_ member: Int) -> Bool {
        guard hasLosses else { return false }
        let tree = replicas[member].tree
        return !ledger.holds(history.end, tree) && !ledger.holds(tree, history.end)
    }

    /// Whether a history is the one that goes on, and more: who has not heard yet that it was given up
    /// may still deliver it.
    func isGivenUp(_ end: Ledger.Place) -> Bool {
        !ledger.holds(history.end, end) && abandoned.contains { ledger.holds($0, end) }
    }

    /// A quorum follows a leader whose log lacks what was committed.
    ///
    /// - Returns: false if it must not.
    mutating func givesUp(for log: Ledger.Place) -> Bool {
        let missing = history.entries.last { ledger.holds(log, $0.place) }
        let count = missing.map { ledger[$0.place].count } ?? 0
        let first = history.entries[count].place
        let holders = voters.filter {
            ledger.holds(replicas[$0].durable, first) && !replicas[$0].isUnseen
        }
        let others = voters.filter { !holders.contains($0) }
        // A voter without data sides with the larger group.
        let rivals = others.filter { other in
            replicas[other].log != .start && holders.contains { !goTogether($0, other) }
        }
        let mayVote = !holders.contains(where: mayLead) || rivals.count > holders.count
        guard hasLosses, isQuorum(others.filter { mayVote || hasWaited($0) }) else { return false }
        historiesGivenUp += 1
        abandoned.append(history.end)
        resume(from: log)
        return true
    }

    /// A voter without data votes when it has heard of all others, or has waited for long enough.
    private func hasWaited(_ voter: Int) -> Bool {
        replicas[voter].emptySince.map { now - $0 >= patience } ?? true
    }

    /// The history is what a log holds from here on.
    private mutating func resume(from log: Ledger.Place) {
        var entries: [History.Entry] = []
        var place = log
        while place != .start {
            guard let bytes = ledger[place].proposal else { break }
            var reader = JuteReader(bytes.readableBytesSpan)
            guard let transaction = try? LogEntry(from: &reader) else { break }
            entries.append(History.Entry(place: place, transaction: transaction))
            place = ledger[place].previous
        }
        history = History(TreeModel(knowsLocalSessions: knowsLocalSessions))
        for entry in entries.reversed() {
            if let (invariant, detail) = history.commit(entry.transaction, at: entry.place) {
                fail(invariant, detail)
            }
        }
    }

    // MARK: One disk

    /// A member is about to have another history in place of its own. What was committed of that goes
    /// only by an operator's word, whether or not this member knows that it was.
    ///
    /// - Parameter log: what it has until then.
    mutating func checkSurvival(of log: Ledger.Place, in end: Ledger.Place, of member: Int) {
        let id = Knobs.id(of: member)
        let known = replicas[member].known
        if !ledger.holds(end, known) {
            fail(
                .committedSurvives,
                "\(id) knows \(zxid(known)) to be committed, and goes on from \(zxid(end)) without it"
            )
        }
        // An old copy of a disk votes as if it had never seen more.
        if hasRestoredDisks { return }
        for committed in abandoned.map({ ledger.common($0, log) })
        where !ledger.holds(end, committed) {
            fail(
                .committedSurvives,
                "\(id) has \(zxid(committed)), which was committed before disks were lost, and goes on"
                    + " from \(zxid(end)) without it")
        }
    }
}
