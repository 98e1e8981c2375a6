import AviaryClient
import AviaryCore
import AviaryDoctor
import AviaryWire
import Zab

/// Asks Aviary's leader to step down, and waits until it follows a new leader. The members stay the
/// same.
///
/// The request is a node below the member list, so that list's ACL decides who may ask. A request
/// counts only for the leader that it names, and in the epoch in which it was written: a leftover
/// request has no effect.
struct HandOver {
    /// The leader is of an earlier release, or this client may not create the request.
    struct Unsupported: Error {}

    let leader: ServerID
    let view: EnsembleView
    let client: EnsembleClient

    /// A leader checks for a request several times a second.
    private static let reactionLimit = Duration.seconds(5)
    private static let electionLimit = Duration.seconds(60)

    /// - Throws: `Unsupported`, or `EnsembleRefusal` if the same server was elected again.
    func run() async throws {
        let request = Array(leader.description.utf8)
        guard
            try await client.withSession({
                try await $0.putBelowMembers(ReservedPath.handOver, request)
            })
        else { throw Unsupported() }
        let failure = try await outcome()
        try await client.withSession { try await $0.removeBelowMembers(ReservedPath.handOver) }
        if let failure { throw failure }
    }

    /// Waits for the hand-over. Returns nil once the former leader follows, or else the error.
    private func outcome() async throws -> (any Error)? {
        let began = ContinuousClock.now
        while ContinuousClock.now - began < Self.electionLimit {
            let status = await client.view(of: view.configuration)[leader]
            if status.mode == "follower" { return nil }
            if status.mode == "leader", ContinuousClock.now - began > Self.reactionLimit {
                if status.zxid?.epoch == view[leader].zxid?.epoch { return Unsupported() }
                return EnsembleRefusal(
                    reason: "server \(leader) was elected again; check the other voters with "
                        + "`aviary doctor`")
            }
            try await Task.sleep(for: EnsembleClient.pollInterval)
        }
        throw EnsembleClient.Failure(
            description: "server \(leader) has not joined a new leader; see its log")
    }
}
