/// Behaviours of Apache servers that Aviary servers do not share. Ensembles may be mixed, so some
/// seeds make all members imitate these behaviours; see `Simulator+Apache.swift`.
enum ApacheHabit: String, CaseIterable {
    /// A leader's port is closed until the election has ended, and a while longer.
    case listensLate
    /// A follower acknowledges each transaction of its leader's history: before its ACK of
    /// NEWLEADER, after it, or once it serves.
    case acknowledgesHistoryFirst
    case acknowledgesHistoryNext
    case acknowledgesHistoryLast
    /// A snapshot is newer than its announced zxid, and transactions that it contains are sent
    /// again.
    case sendsLateSnapshots
    /// A leader disconnects a follower that skips an ACK.
    case countsAcknowledgements

    /// The habits that Aviary tolerates, from which seeds choose.
    static let drawn = allCases
}
