/// All timeouts between members, in milliseconds. Sources/Zab/protocol.md has the inequalities that they
/// satisfy.
extension QuorumSettings {
    var initTime: Int64 { initLimit * tickTime }
    /// How far a serving member may lag.
    var syncTime: Int64 { syncLimit * tickTime }

    /// How far a learner's link may lag. No quorum waits for an observer, and its clients often have
    /// no other server.
    func lagLimit(isObserver: Bool) -> Int64 {
        isObserver ? max(syncTime, observerLagLimit) : syncTime
    }

    /// A learner leaves a leader that is silent for this long, and a leader steps down when its
    /// quorum is silent for as long.
    package var silenceLimit: Int64 { min(leaderTimeout, syncTime) }

    /// How long a member holds its clients while it looks for a leader.
    var searchLimit: Int64 { 2 * silenceLimit }

    /// The interval between pings: half a tick as in ZooKeeper, or less.
    var pingInterval: Int64 { max(1, min(tickTime / 2, silenceLimit / 6, 250)) }

    /// The longest interval between resends of a vote. Each resend also reconnects broken election
    /// connections.
    var voteInterval: Int64 {
        max(minimumNotificationInterval, min(maximumNotificationInterval, silenceLimit / 3))
    }

    /// How long a member that has just started waits for other voters to start too. `initLimit`
    /// only lowers it, since some sites set that to hours.
    var startupWait: Int64 { min(initTime, 10_000) }

    /// How long new voters wait before bootstrapping an ensemble with only a quorum present; nil
    /// means forever.
    var foundingDelay: Int64? {
        guard case .quorum(let wait) = bootstrap.partners else { return nil }
        return wait ?? startupWait
    }

    /// How long voters avoid electing a leader that they have just failed to follow.
    var passOverTime: Int64 { silenceLimit * 2 / 3 }

    /// The silence limit that applies until a leader or learner starts serving. It doubles with
    /// every fourth failed attempt, so that an election also succeeds on slow networks and
    /// machines.
    func startupLimit(afterFailures failures: Int) -> Int64 {
        min(silenceLimit << min(failures / 4, 16), initTime)
    }

    /// The slowest sync of a member that is fit for an optional election. A stage of an election takes up to
    /// four in a row, and a candidate that holds it up for a third of `silenceLimit` is deposed.
    var fitSyncLimit: Int64 { silenceLimit / 3 / 4 }

    /// This many attempts in a row commonly fail when the leader changes.
    static let commonFailures = 2

    /// The least time from the start of a failed attempt until a learner connects again. Common
    /// failures cause no delay.
    func retryDelay(afterFailures failures: Int) -> Int64 {
        let doublings = failures - Self.commonFailures - 1
        return doublings < 0 ? 0 : min(leaderConnectDelay << min(doublings, 16), silenceLimit / 2)
    }

    /// How long a deposed leader and its learners may serve beside a new leader: one timeout for
    /// the old leader to notice, and another for its learners to notice.
    ///
    /// - Parameter hasLegacyVoters: whether the old leader may run Apache, and so wait for `syncLimit`.
    func overlap(hasLegacyVoters: Bool) -> Int64 {
        hasLegacyVoters ? syncTime + max(tickTime, silenceLimit) : 2 * silenceLimit
    }
}
