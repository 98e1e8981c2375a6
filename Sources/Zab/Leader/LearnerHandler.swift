import AviaryWire

/// A connection on the quorum port, as the driver numbers them; never used twice.
package struct LinkID: Hashable, Sendable, CustomStringConvertible {
    package let rawValue: UInt64

    package init(_ rawValue: UInt64) {
        self.rawValue = rawValue
    }

    package var description: String { String(rawValue) }
}

/// How far a learner is, as its leader sees it.
///
/// Source: LearnerHandler, ZooKeeper 3.9.5.
struct LearnerHandler: Sendable {
    enum Phase: Comparable, Sendable {
        /// Left when the learner introduces itself.
        case connected
        /// Left when the new epoch is known, and may be sent to this learner.
        case introduced
        /// Left when the learner has accepted the epoch.
        case invited
        /// Left when the leader may send its history, and has found it.
        case accepted
        /// A snapshot or a batch of the history is on its way. Left when the rest fits into one batch.
        case streaming
        /// The history is sent, and all that is proposed since. Left when the learner has it safe.
        case synchronizing
        /// Left when a quorum is that far.
        case synchronized
        /// Not left.
        case active
    }

    let link: LinkID
    var phase = Phase.connected
    var server = ServerID(-1)
    var isObserver = false
    /// What it had when it introduced itself; nil if it is Apache's.
    var summary: LogSummary?
    /// Whether the learner accepted the epoch from this leader, not from another before.
    var hasPromised = false
    /// Whether its log ranks above the leader's.
    var isAhead = false
    /// The ping that it has to answer before its promise counts.
    var unansweredPing: Int64?
    /// The confirmation round that a recovering learner waits for.
    var awaitedRound: Int64?
    /// Where its log ended when it came.
    var lastZxid = Zxid.none
    /// Everything up to here is in its log.
    var acknowledged = Zxid.zero
    /// How far it has been sent the committed history.
    var synchronizedTo = Zxid.zero
    /// The oldest proposal that it is known to owe an answer for, and since when.
    var owed: (zxid: Zxid, since: Instant)?
    /// A proposal that it has not acknowledged, and when it was made; see `AcknowledgementTimes`.
    var timed: (zxid: Zxid, since: Instant)?
    /// When it has been silent for too long.
    var deadline: Instant
    /// Until when it counts as following, unless it is heard again.
    var aliveUntil = Instant(milliseconds: .min)
    var catchUp: CatchUp
    /// Everything up to here has reached it, as its answers to pings show. Nil until the first answer.
    var received: Zxid?
    /// The last round in which it confirmed that it follows.
    var confirmedRound: Int64 = 0
    /// When it reported that its tree differs.
    var mismatchSince: Instant?
    /// Whether it is brought up to date by a snapshot.
    var takesSnapshot = false
    /// Whether the log is being read for it.
    var isReadingLog = false

    init(link: LinkID, at now: Instant, deadline: Instant) {
        catchUp = CatchUp(since: now)
        self.link = link
        self.deadline = deadline
    }

    /// Whether it is being sent the history.
    var isCatchingUp: Bool { phase == .streaming || phase == .synchronizing }

    /// Whether it is sent what is proposed.
    var isForwarded: Bool { phase >= .synchronizing }

    /// Whether it announced `LogSummary.leaderTimeout`, and so exchanges heartbeats while it catches up.
    var hasHeartbeats: Bool { summary?.leaderTimeout != nil }

    /// Whether it was recovering when it introduced itself.
    var isRecovering: Bool { summary?.standing ?? .complete != .complete }
}

extension LearnerHandler {
    /// An observer of an established epoch decides nothing, so having accepted a later epoch does not bind it.
    /// Only Aviary's observers know that.
    var mayIgnoreEpoch: Bool { isObserver && hasHeartbeats }
}
