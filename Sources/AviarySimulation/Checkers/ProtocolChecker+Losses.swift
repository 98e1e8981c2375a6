import AviaryWire
import NIOCore
import Zab

/// Models replaced disks, and the data loss that they are allowed to cause. A leader may lack a
/// committed transaction only for one of the reasons in `Loss`. The history has then forked, and no
/// server may switch forks without an operator.
extension ProtocolChecker {
    /// Why a committed transaction may be missing; see "Assumptions" in Sources/Zab/protocol.md.
    enum Loss {
        /// No voter's disk holds the transaction any more.
        case everyCopy
        /// So many voters were given the disks of another history that the rest are not a quorum.
        case otherHistory
        /// A quorum of empty voters has waited for `foundingWait`, and so may bootstrap a new
        /// ensemble.
        case founding
        /// A member's files were rolled back in a way that it cannot detect.
        case rollback
    }

    /// Whether a fault has occurred that allows two leaders to share an epoch, or to have diverged
    /// logs.
    var mayHaveForked: Bool { hadRollback || hadLostQuorum }

    /// - Parameter replica: the contents of the new disk.
    mutating func replacesDisk(of member: Int, by replica: ReplicaModel) {
        for leader in replicas.indices
        where replicas[leader].acknowledgers.contains(member) && supports(member, leader) {
            replicas[leader].formerSupporters.insert(member)
        }
        lostDisks.append((member, replicas[member].durable))
        replicas[member] = replica
        mayLoseData(member)
    }

    /// Records that a member's files were changed. The member counts as recovering until it serves
    /// again.
    mutating func mayLoseData(_ member: Int) {
        replicas[member].isRecovering = true
        if isQuorum(voters.filter { replicas[$0].isRecovering }) { hadLostQuorum = true }
    }

    /// Seeds the history that one member had before this run.
    mutating func begins(with end: Ledger.Place, at member: Int) {
        replicas[member] = ReplicaModel(at: end)
        grown = end
        // A majority starts blank, which is harmless only if it waits for all voters.
        hadLostQuorum = foundingWait != nil
        resume(from: end)
    }

    /// Whether a member has fsynced a transaction, even to a disk that has since been replaced.
    func hasSynced(_ member: Int, _ place: Ledger.Place) -> Bool {
        ledger.holds(replicas[member].durable, place) || ledger.holds(grown, place)
            || lostDisks.contains { $0.member == member && ledger.holds($0.durable, place) }
    }

    // MARK: Two histories

    /// Whether two members' logs have the same origin. A restore begins a new history, even if it
    /// contains the same transactions.
    func shareOrigin(_ one: Int, _ other: Int) -> Bool {
        replicas[one].restoredAt == replicas[other].restoredAt
            && ledger.first(of: replicas[one].log) == ledger.first(of: replicas[other].log)
    }

    /// Whether two members' histories are compatible: one member's log has everything that the
    /// other knows to be committed.
    func goTogether(_ one: Int, _ other: Int) -> Bool {
        if replicas[one].log == .start || replicas[other].log == .start { return true }
        return shareOrigin(one, other)
            && (ledger.holds(replicas[one].log, replicas[other].known)
                || ledger.holds(replicas[other].log, replicas[one].known))
    }

    /// Whether a member's tree has diverged from the surviving history.
    func isAstray(_ member: Int) -> Bool {
        let tree = replicas[member].tree
        return mayHaveForked && !ledger.holds(history.end, tree) && !ledger.holds(tree, history.end)
    }

    /// Whether a history is a prefix of an abandoned history, and not of the surviving history. A
    /// member that is unaware of the fork may still deliver it.
    func isGivenUp(_ end: Ledger.Place) -> Bool {
        !ledger.holds(history.end, end) && abandoned.contains { ledger.holds($0, end) }
    }

    /// Abandons the history, because a quorum follows a leader whose log lacks committed
    /// transactions.
    ///
    /// - Returns: false if no permitted `Loss` explains the missing transactions.
    mutating func givesUpHistory(for leader: Int) -> Bool {
        guard mayHaveForked, let loss = loss(under: leader) else { return false }
        losses.append(loss)
        abandoned.append(history.end)
        resume(from: replicas[leader].log)
        return true
    }

    /// Whether a member counts for a leader's history in an election between two histories.
    private func supports(_ member: Int, _ leader: Int) -> Bool {
        shareOrigin(member, leader) && !replicas[member].wasEmptied
    }

    private func loss(under leader: Int) -> Loss? {
        let log = replicas[leader].log
        let shared = ledger[ledger.common(history.end, log)].count
        let missing = history.entries[shared].place
        let holders = voters.filter {
            replicas[$0].restoredAt == restoredAt
                && ledger.holds(replicas[$0].damagedLog ?? replicas[$0].durable, missing)
        }
        if holders.isEmpty { return .everyCopy }
        if log == .start {
            let founders = voters.filter {
                let waited = replicas[$0].emptySince.map { now - $0 }
                return replicas[$0].log == .start && waited ?? .min >= foundingWait ?? .max
            }
            if isQuorum(founders) { return .founding }
        } else if shared == 0 || replicas[leader].restoredAt != restoredAt {
            let rest = voters.filter {
                !supports($0, leader) && !replicas[leader].formerSupporters.contains($0)
            }
            if !isQuorum(rest) { return .otherHistory }
        }
        return hadRollback ? .rollback : nil
    }

    /// Rebuilds the committed history from a log.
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
        history = History(emptyModel)
        for entry in entries.reversed() {
            if let (invariant, detail) = history.commit(entry.transaction, at: entry.place) {
                fail(invariant, detail)
            }
        }
    }

    // MARK: One disk

    /// Whether a log has so many later epochs that they fill its lineage.
    private func hasOutlived(_ epoch: UInt32, _ log: Ledger.Place) -> Bool {
        var (place, later) = (log, Set<UInt32>())
        while place != .start, zxid(place).epoch > epoch {
            later.insert(zxid(place).epoch)
            place = ledger[place].previous
        }
        return later.count >= Lineage.maximumCount - 1
    }

    /// Checks a member whose history is about to be replaced. Only an operator may discard
    /// committed transactions; on a voter, that includes transactions that the voter does not know
    /// to be committed.
    ///
    /// - Parameter log: the member's history before the replacement.
    mutating func checkSurvival(of log: Ledger.Place, in end: Ledger.Place, of member: Int) {
        let id = Knobs.id(of: member)
        let known = replicas[member].known
        // A rollback can reuse an epoch, and only lineages that still record it tell the two apart.
        if !ledger.holds(end, known),
            !(hadRollback
                && (damagedLineages.contains(member) || hasOutlived(zxid(known).epoch, end)))
        {
            fail(
                .committedSurvives,
                "\(id) knows \(zxid(known)) to be committed, and continues from \(zxid(end)) without it"
            )
        }
        guard voters.contains(member), !hadRollback else { return }
        for committed in abandoned.map({ ledger.common($0, log) })
        where !ledger.holds(end, committed) {
            fail(
                .committedSurvives,
                "\(id) has \(zxid(committed)), which was committed before disks were lost, and continues"
                    + " from \(zxid(end)) without it")
        }
    }
}
