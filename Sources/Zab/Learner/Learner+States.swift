import AviaryWire
import DequeModule

/// The state that a learner needs in only some of its stages.
extension Learner {
    /// The attempts to connect. A learner may reconnect until it serves.
    struct Dial: Sendable {
        /// Nil if this learner connects to the leader.
        var masters: MasterRotation?
        /// The round in which the leader was elected.
        let round: Int64
        let deadline: Instant
        /// When connecting would time out without the backoff.
        let promptDeadline: Instant
        /// Whether there is a connection to the leader's election port. If so, the leader is alive
        /// and will open its quorum port.
        var isLeaderReachable: Bool
        var attempts = 0
        var retryAt: Instant?
    }

    /// Discovery and synchronization.
    struct Synchronization: Sendable {
        /// The vote that elected the leader.
        let vote: Vote
        /// How many consecutive attempts to lead or follow have failed before this one.
        let failures: Int
        /// See `QuorumSettings.startupLimit`.
        let silenceLimit: Int64
        var catchUp: CatchUp
        var request = SyncRequest.incremental
        /// The memory of the messages that have arrived while the log is being replaced.
        var heldBytes = 0
        /// The summary in LEADERINFO; nil for an Apache leader.
        var leaderSummary: LogSummary?
        /// The configuration in NEWLEADER, if it is not this server's committed one.
        var configuration: EnsembleConfiguration?
        /// When this learner acknowledged the leader's epoch, and later its history.
        var acknowledgedAt = Instant(milliseconds: .min)
    }

    /// The broadcast.
    struct Service: Sendable {
        /// Sync responses that wait until the commits before them are applied.
        var late: Deque<(after: Zxid, message: LeaderMessage)> = []
        /// The send time of the last echo that the leader returned. Data on the link is
        /// no older than that.
        var echoedAt: Instant?
        /// The same, including echoes that came over the election port. The leader has received
        /// everything that this learner sent before that time.
        var heardAt: Instant?
        /// The round trips of the last echoes, in milliseconds.
        var roundTrips: Deque<Int64> = []
        static let maximumRoundTrips = 16
        var hasMismatch = false
    }

    /// Checks the invariants that hold after every event.
    func checkInvariants(_ durable: borrowing DurableState) {
        precondition(
            isActive == (service != nil), "only a serving learner has the broadcast's state")
        precondition(isActive == (dial == nil), "a serving learner does not reconnect")
        precondition(
            isActive == (synchronization == nil), "a learner synchronizes before it serves")
        precondition(
            dial?.retryAt == nil || stage == .connecting, "a connected learner does not dial")
        precondition(pending.last ?? .none <= durable.appended, "a pending proposal is in the log")
        precondition(
            pending.first.map { $0 > committed } ?? true, "a pending proposal is not committed")
        switch stage {
        case .connecting, .introduced, .savingAccepted:
            precondition(held.isEmpty && pending.isEmpty, "the promise precedes the history")
        case .accepted, .truncating, .receivingSnapshot, .installingSnapshot, .synchronizing,
            .persisting, .savingCurrent:
            precondition(durable.acceptedEpoch >= epoch, "a promise is durable before it is sent")
        case .synchronized, .active:
            precondition(
                durable.currentEpoch == epoch, "the epoch is entered before it is acknowledged")
            precondition(!durable.hasMarker, "entering an epoch ends a recovery")
        }
        observerMaster?.checkInvariants(durable)
    }
}
