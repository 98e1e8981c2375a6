import AviaryWire

/// A connection on the quorum port, numbered by the driver. Ids are never reused.
package struct LinkID: Hashable, Sendable, CustomStringConvertible {
    package let rawValue: UInt64

    package init(_ rawValue: UInt64) {
        self.rawValue = rawValue
    }

    package var description: String { String(rawValue) }
}

/// The leader's state for one learner.
///
/// Source: LearnerHandler, ZooKeeper 3.9.5.
struct LearnerHandler: Sendable {
    enum Phase: Comparable, Sendable {
        /// Waiting for FOLLOWERINFO or OBSERVERINFO.
        case connected
        /// Waiting until the new epoch is known, and may be sent to this learner.
        case introduced
        /// Waiting for ACKEPOCH.
        case invited
        /// Waiting until the leader may send its history, and has read it.
        case accepted
        /// A snapshot or a batch of the history is being sent. Ends when the rest fits into one
        /// batch.
        case streaming
        /// The history has been sent, and proposals are forwarded. Waiting for the ACK of
        /// NEWLEADER.
        case synchronizing
        /// Waiting for a quorum to acknowledge NEWLEADER.
        case synchronized
        /// Serving. This is the final phase.
        case active
    }

    let link: LinkID
    var phase = Phase.connected
    var server = ServerID(-1)
    var isObserver = false
    /// The summary that it sent on connecting; nil for an Apache server.
    var summary: LogSummary?
    /// Whether the learner accepted the epoch from this leader, not from another before.
    var hasPromised = false
    /// Whether its log ranks above the leader's.
    var isAhead = false
    /// The ping that it has to answer before its promise counts.
    var unansweredPing: Int64?
    /// The confirmation round that a recovering learner waits for.
    var awaitedRound: Int64?
    /// The last zxid that it sent in ACKEPOCH.
    var lastZxid = Zxid.none
    /// Everything up to here is in its log.
    var acknowledged = Zxid.zero
    /// How far it has been sent the committed history.
    var synchronizedTo = Zxid.zero
    /// The oldest proposal known to await its ACK, and since when.
    var owed: (zxid: Zxid, since: Instant)?
    /// A proposal that it has not acknowledged, and when it was made; see `AcknowledgementTimes`.
    var timed: (zxid: Zxid, since: Instant)?
    /// When it times out.
    var deadline: Instant
    /// Until when it counts as following, unless it is heard again.
    var aliveUntil = Instant(milliseconds: .min)
    var catchUp: CatchUp
    /// Everything up to here has reached it, as its answers to pings show. Nil until the first answer.
    var received: Zxid?
    /// The last round in which it confirmed that it follows.
    var confirmedRound: Int64 = 0
    /// When it reported a digest mismatch.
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

    /// Whether proposals are forwarded to it.
    var isForwarded: Bool { phase >= .synchronizing }

    /// Whether it announced `LogSummary.leaderTimeout`, and so exchanges heartbeats while it catches up.
    var hasHeartbeats: Bool { summary?.leaderTimeout != nil }

    /// Whether it was recovering when it introduced itself.
    var isRecovering: Bool { summary?.standing ?? .complete != .complete }
}

extension LearnerHandler {
    /// An observer of an established epoch does not vote, so having accepted a later epoch does not
    /// bind it. Only Aviary's observers know that.
    var mayIgnoreEpoch: Bool { isObserver && hasHeartbeats }
}
