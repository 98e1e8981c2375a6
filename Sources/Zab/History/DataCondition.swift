package import AviaryWire

/// How far a member can trust its own data. Unless it is sound, the member does not stand for election, and
/// serves only after it has taken a leader's data.
package enum DataCondition: Hashable, Sendable {
    case sound
    /// The log is whole, but the tree does not match its digests. Since the digests may be what is wrong, the
    /// member does stand if nobody else gets elected.
    case suspect
    /// Files are unreadable or incomplete, so the member starts without data. It backs and follows only a leader
    /// that has everything it knew to be committed.
    case damaged(known: LogSummary)

    var lostHistory: LogSummary? {
        if case .damaged(let known) = self { known } else { nil }
    }
}
