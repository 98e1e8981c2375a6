package import AviaryWire

/// How far a member can trust its own data; see docs/protocol.md.
package enum DataCondition: Hashable, Sendable {
    /// The member still has everything that it has acknowledged or promised.
    case complete
    /// The log is complete, but the tree does not match its digests. Since the digests themselves
    /// may be wrong, the member still stands for election if nobody else is elected.
    case suspect
    /// The member started without data, and has not entered an epoch since. `hadData` is true if
    /// the member is known not to be new.
    case recovering(hadData: Bool)
    /// The member is recovering because files are unreadable or incomplete. It follows only a
    /// leader that has every transaction this member knew to be committed.
    case damaged(known: LogSummary)

    package var standing: LogSummary.Standing {
        switch self {
        case .complete, .suspect: .complete
        case .recovering: .recovering
        case .damaged: .damaged
        }
    }

    package var isRecovering: Bool { standing != .complete }

    var lostHistory: LogSummary? {
        if case .damaged(let known) = self { known } else { nil }
    }
}
