/// What Apache's servers do, and ours do not. A server of ours may be among theirs, so some seeds let
/// all members do it; see `Simulator+Apache.swift`.
enum ApacheHabit: String, CaseIterable {
    /// A leader's port is closed until the election has ended, and a while longer.
    case listensLate
    /// A follower acknowledges each transaction of its leader's history: before it acknowledges that
    /// whole, after it, or once it serves.
    case acknowledgesHistoryFirst
    case acknowledgesHistoryNext
    case acknowledgesHistoryLast
    /// A snapshot is later than a leader says, and then what it has comes once more.
    case sendsLateSnapshots
    /// A leader disconnects a follower that leaves an acknowledgement out.
    case countsAcknowledgements

    /// Those that our servers live with, which seeds draw.
    static let drawn = allCases
}
