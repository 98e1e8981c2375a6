package import AviaryWire

/// How far a member can trust its own data; see Sources/Zab/protocol.md.
package enum DataCondition: Hashable, Sendable {
    /// The member still has everything that it has acknowledged or promised.
    case complete
    /// The log is complete, but the tree does not match its digests. Since the digests themselves
    /// may be wrong, the member still stands for election if nobody else is elected.
    case suspect
    /// Startup has cut off a batch that reached the disk only in part. The member counts as
    /// complete, but defers to voters that still have that batch, until it has entered an epoch.
    case torn
    /// The member started without data, and has not entered an epoch since. `hadData` is true if
    /// the member is known not to be new.
    case recovering(hadData: Bool)
    /// The member is recovering because files are unreadable or incomplete. It follows only a
    /// leader that has every transaction this member knew to be committed.
    case damaged(known: LogSummary)

    package var standing: LogSummary.Standing {
        switch self {
        case .complete, .suspect, .torn: .complete
        case .recovering: .recovering
        case .damaged: .damaged
        }
    }

    package var isRecovering: Bool { standing != .complete }

    var lostHistory: LogSummary? {
        if case .damaged(let known) = self { known } else { nil }
    }
}
