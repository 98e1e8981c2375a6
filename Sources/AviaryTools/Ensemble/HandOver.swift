import AviaryClient
import AviaryCore
import AviaryDoctor
import AviarySystem
import AviaryText
import AviaryWire
import Zab

/// Asks Aviary's leader to step down, and waits until it follows a new leader. The members stay the
/// same.
///
/// The request is a child node of `/zookeeper/config`, so that node's ACL controls who may make it.
/// A request applies only to the leader that it names, and only in the epoch in which it was
/// written, so a leftover request has no effect.
struct HandOver {
    /// The leader does not react to the request, or this client may not create it.
    struct Unsupported: Error {}

    /// The voter that the other voters should elect; nil if any voter may win.
    let successor: ServerID?
    let view: EnsembleView
    let client: EnsembleClient

    /// How long to wait for the leader to react. It checks for a request several times a second.
    private static let reactionLimit = Duration.seconds(5)
    private static let electionLimit = Duration.seconds(60)
    /// The number of elections to try. The successor loses an election if another voter has logged
    /// more transactions.
    private static let maximumElections = 3

    /// - Parameter catchUpLimit: how long to wait for the successor to keep up with the leader.
    /// - Throws: `Unsupported`, or `EnsembleRefusal` if the successor lags or the wrong server was
    ///   elected.
    func run(catchUpLimit: Duration) async throws {
        var view = view
        let deadline = ContinuousClock.now + catchUpLimit
        for _ in 0..<Self.maximumElections {
            if let successor {
                view = try await SuccessorWait(
                    successor: successor, client: client, deadline: deadline
                )
                .run(in: view.configuration)
                if view.leader == successor { return }
            }
            guard let leader = view.leader else { break }
            view = try await election(replacing: leader, in: view)
            if let successor {
                if view.leader == successor { return }
                if view[successor].state != .inSync { break }
            } else if view[leader].mode == .leader {
                throw EnsembleRefusal(
                    reason: "server \(leader) was elected again; check the other voters with "
                        + "`aviary doctor`")
            } else {
                return
            }
        }
        throw EnsembleRefusal(
            reason:
                "\(view.leader.map { "server \($0)" } ?? "another server") was elected instead; "
                + "check the voters with `aviary doctor`")
    }

    /// - Returns: the members' states afterwards.
    private func election(replacing leader: ServerID, in view: EnsembleView) async throws
        -> EnsembleView
    {
        let request = Array(
            ([leader] + [successor].compactMap(\.self)).map(\.description)
                .joined(separator: " ").utf8)
        guard
            try await client.withSession({
                try await $0.putBelowMembers(ReservedPath.handOver, request)
            })
        else { throw Unsupported() }
        let after = try await outcome(leader, before: view)
        try await client.withSession { try await $0.removeBelowMembers(ReservedPath.handOver) }
        guard let after else { throw Unsupported() }
        if let seconds = after[after.leader ?? leader].priorityWaitSeconds, seconds > 0 {
            writeToStandardError(
                "aviary: leaderPriority is suspended for \(Words.count((seconds + 59) / 60, "minute")), or until a preferred voter leads\n"
            )
        } else if after[after.leader ?? leader].roundTripMilliseconds == nil {
            // The server does not allow mntr.
            writeToStandardError(
                "aviary: if leaderPriority is set, it is suspended for \(LeaderPriorities.suspension / 60_000) minutes\n"
            )
        }
        return after
    }

    /// Waits until the former leader and the successor serve in a new epoch.
    ///
    /// - Returns: nil if the leader ignores the request.
    private func outcome(_ leader: ServerID, before: EnsembleView) async throws -> EnsembleView? {
        let began = ContinuousClock.now
        while ContinuousClock.now - began < Self.electionLimit {
            let now = await client.view(of: view.configuration)
            let isOverdue = ContinuousClock.now - began > Self.reactionLimit
            let isSettled = successor.map { now.leader != nil && now[$0].state == .inSync } ?? true

            // A former leader that cannot write follows nobody until its disk is repaired.
            let isReplaced = now.leader != nil && now.leader != leader
            let hasLeft =
                now[leader].mode == .follower || isReplaced && !view[leader].countsTowardsQuorum
            if hasLeft, isSettled || isOverdue { return now }
            if now[leader].mode == .leader, isOverdue {
                return now[leader].zxid?.epoch == before[leader].zxid?.epoch ? nil : now
            }
            try await Task.sleep(for: EnsembleClient.pollInterval)
        }
        throw EnsembleClient.Failure(
            description: "server \(leader) has not joined a new leader; see its log")
    }
}
