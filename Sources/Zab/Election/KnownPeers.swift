import AviaryWire

/// A member's view of the other voters.
struct KnownPeers: Hashable, Sendable {
    /// Each voter's latest summary, possibly from an earlier election.
    private(set) var summaries: [ServerID: LogSummary] = [:]
    /// Each voter's latest vote in this election.
    var votes: [ServerID: Notification] = [:]
    /// Voters whose latest vote had no summary.
    private var apacheVoters: Set<ServerID> = []
    /// Voters with no election connection.
    var unreachable: Set<ServerID> = []
    /// When a quorum of new voters may bootstrap an ensemble. Nil if bootstrapping with only a
    /// quorum is disabled, or a server with data has been seen.
    var foundingAt: Instant?

    mutating func record(_ vote: Notification, from sender: ServerID) {
        // Apache servers reveal their log position only when they vote for themselves.
        let earlier = isLegacy(sender) ? summaries[sender] : nil
        summaries[sender] = LogSummary(of: sender, in: vote) ?? earlier
        votes[sender] = vote
        unreachable.remove(sender)
        if vote.summary == nil { apacheVoters.insert(sender) } else { apacheVoters.remove(sender) }
    }

    /// Whether a voter is known to run Apache.
    func isLegacy(_ server: ServerID) -> Bool { apacheVoters.contains(server) }

    /// The attendance of the given servers, using `own` as this server's summary. A server that has
    /// not voted in this election counts as complete, since it may have recovered.
    func attendance(
        of servers: [ServerID], with own: LogSummary, of server: ServerID,
        in membership: Membership
    ) -> Attendance {
        Attendance(
            servers.map { ($0, $0 == server ? own : votes[$0] == nil ? nil : summaries[$0]) },
            in: membership.verifier, isStatic: !membership.mayChange)
    }

    func hasLegacyVoters(in verifier: QuorumVerifier) -> Bool {
        verifier.voters.contains(where: isLegacy)
    }

    func mayFound(at now: Instant) -> Bool { foundingAt.map { $0 <= now } ?? false }
}
