/// Behaviours of Apache servers that Aviary servers do not share. Ensembles may be mixed, so some
/// seeds make all members imitate these behaviours; see `Simulator+Apache.swift`.
enum ApacheHabit: String, CaseIterable {
    /// A leader opens its quorum port only some time after the election has ended.
    case listensLate
    /// A follower acknowledges each transaction of its leader's history. This case sends those ACKs
    /// before the ACK of NEWLEADER; the next two send them right after it, or once the follower
    /// serves.
    case acknowledgesHistoryFirst
    case acknowledgesHistoryNext
    case acknowledgesHistoryLast
    /// A snapshot is newer than its announced zxid, and transactions that it contains are sent
    /// again.
    case sendsLateSnapshots
    /// A leader disconnects a follower that skips an ACK.
    case countsAcknowledgements

    /// The behaviours from which each seed chooses. Aviary tolerates all of them.
    static let drawn = allCases
}
