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
        /// Waiting until the leader may send its history, and has read that history from the log.
        case accepted
        /// A snapshot or a batch of the history is being sent. This phase ends when the remaining
        /// history fits into one batch.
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
    /// The summary that the learner sent on connecting; nil for an Apache server.
    var summary: LogSummary?
    /// Whether the learner accepted the epoch from this leader, rather than earlier from another.
    var hasPromised = false
    /// Whether the learner's log ranks above the leader's.
    var isAhead = false
    /// The rounds of invitations through which the learner is known to have stayed connected: from
    /// its own invitation to the last ping that it has answered (rule 4).
    var attended: ClosedRange<Int64>?
    /// The confirmation round that a recovering learner waits for.
    var awaitedRound: Int64?
    /// The last zxid that the learner sent in ACKEPOCH.
    var lastZxid = Zxid.none
    /// The highest zxid that the learner has acknowledged as logged.
    var acknowledged = Zxid.zero
    /// The zxid up to which the learner has been sent the committed history.
    var synchronizedTo = Zxid.zero
    /// The oldest proposal known to await the learner's ACK, and when the wait began.
    var owed: (zxid: Zxid, since: Instant)?
    /// The unacknowledged proposal whose ACK latency is being measured, and when it was proposed;
    /// see `AcknowledgementTimes`.
    var timed: (zxid: Zxid, since: Instant)?
    /// When the learner times out.
    var deadline: Instant
    /// When the learner stops counting as a live follower, unless another message arrives.
    var aliveUntil = Instant(milliseconds: .min)
    var catchUp: CatchUp
    /// The last zxid that the learner has received, according to its ping replies. Nil until the
    /// first reply.
    var received: Zxid?
    /// The last echo that was returned over the link, until `takeDelayedEchoes` looks at it.
    var echo: Int64?
    /// The last round in which the learner confirmed that it follows.
    var confirmedRound: Int64 = 0
    /// When the learner reported a digest mismatch.
    var mismatchSince: Instant?
    /// Whether the learner is brought up to date by a snapshot.
    var takesSnapshot = false
    /// Whether the log is being read for this learner.
    var isReadingLog = false

    init(link: LinkID, at now: Instant, deadline: Instant) {
        catchUp = CatchUp(since: now)
        self.link = link
        self.deadline = deadline
    }

    /// Whether the learner is being sent the history.
    var isCatchingUp: Bool { phase == .streaming || phase == .synchronizing }

    /// Whether proposals are forwarded to this learner.
    var isForwarded: Bool { phase >= .synchronizing }

    /// Whether the learner applies the safety rules, understands Aviary's own packets, and exchanges
    /// heartbeats during a catch-up.
    var isAviary: Bool { summary != nil }

    /// The zxid after which the learner still needs the log; nil if it is sent nothing from there.
    var neededLog: Zxid? { phase == .streaming ? synchronizedTo : isReadingLog ? lastZxid : nil }

    /// Whether the learner was recovering when it introduced itself.
    var isRecovering: Bool { summary?.standing ?? .complete != .complete }
}

extension LearnerHandler {
    /// Whether the learner may join despite having accepted a later epoch. An observer of an
    /// established epoch does not vote, so that promise does not bind it. Only Aviary observers
    /// implement this.
    var mayIgnoreEpoch: Bool { isObserver && isAviary }
}
