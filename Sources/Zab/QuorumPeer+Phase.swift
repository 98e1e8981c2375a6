import AviaryWire

extension QuorumPeer {
    /// The member's current role.
    enum Part: Hashable, Sendable {
        /// The peer has not started yet.
        case idle
        /// An election is in progress. Why the last role ended is in `lastStepDownReason`.
        case looking
        /// Leading, until the leader steps down.
        case leading
        /// Following or observing, until the leader is lost.
        case learning
        /// Waiting for pending disk operations to complete; `looking` follows.
        case leaving
    }

    /// The current role and its state. This is not an enum with payloads, because each event would
    /// then move the `Leader` value out of the enum and back in.
    struct Phase: ~Copyable, Sendable {
        private(set) var part: Part
        /// The leader's state; nil unless this server leads.
        private(set) var leader: Leader?
        /// The learner's state; nil unless this server follows or observes.
        private(set) var learner: Learner?
    }
}

extension QuorumPeer.Phase {
    init(_ part: QuorumPeer.Part) {
        precondition(part != .leading && part != .learning, "these parts have a state")
        self.part = part
    }

    init(leading leader: Leader) {
        part = .leading
        self.leader = leader
    }

    init(learning learner: Learner) {
        part = .learning
        self.learner = learner
    }

    /// The role in which the member serves; nil if it does not.
    var serving: QuorumPeer.Role? {
        if leader?.isBroadcasting == true { return .leading }
        return learner?.role ?? nil
    }

    var epoch: Int64 { leader?.epoch ?? learner?.epoch ?? 0 }

    var stepDownReason: QuorumPeer.StepDownReason? {
        leader?.stepDownReason ?? learner?.stepDownReason ?? nil
    }

    var deadline: Instant? { leader?.deadline ?? learner?.deadline ?? nil }

    mutating func takeDelayedEchoes(at now: Instant) -> [(ServerID, LogSummary.Echo)] {
        leader?.takeDelayedEchoes(at: now) ?? learner?.observerMaster?.takeDelayedEchoes(
            at: now) ?? []
    }

    mutating func resign() { leader?.stepDown(.resigned) }

    mutating func resetStatistics() {
        leader?.acknowledgementTimes = AcknowledgementTimes()
    }

    /// - Returns: whether this server still leads.
    mutating func propose(
        _ run: ProposalRun, at now: Instant, _ durable: inout DurableState,
        into effects: inout [QuorumPeer.Effect]
    ) -> Bool {
        precondition(part != .looking && part != .learning, "only a leader proposes")
        return leader?.propose(run, at: now, &durable, into: &effects) ?? false
    }

    /// Passes an event to the current role. Events meant for another role are stale.
    mutating func step(
        _ event: QuorumPeer.Event, at now: Instant, _ durable: inout DurableState,
        into effects: inout [QuorumPeer.Effect]
    ) {
        switch part {
        case .idle: break
        case .looking, .leaving:
            if case .learnerConnected(let link) = event {
                effects.append(.disconnectLearner(link))
            }
        case .leading: leader?.step(event, at: now, &durable, into: &effects)
        case .learning: learner?.step(event, at: now, &durable, into: &effects)
        }
    }
}
