import AviaryWire

/// What a member knows about the other voters.
struct KnownPeers: Hashable, Sendable {
    /// Each voter's latest summary, possibly from an earlier election.
    private(set) var summaries: [ServerID: LogSummary] = [:]
    /// Each voter's latest vote in this election.
    var votes: [ServerID: Notification] = [:]
    /// Voters that announce no `leaderTimeout`: Apache servers and early Aviary releases.
    private(set) var legacy: Set<ServerID> = []
    /// Voters with no election connection.
    var unreachable: Set<ServerID> = []
    /// When a quorum of new voters may begin to found an ensemble. Nil if it never may, or a server
    /// with data has been seen.
    var foundingAt: Instant?

    mutating func record(_ vote: Notification, from sender: ServerID) {
        // Apache's servers show their log only in a vote for themselves.
        let earlier = legacy.contains(sender) ? summaries[sender] : nil
        summaries[sender] = LogSummary(of: sender, in: vote) ?? earlier
        votes[sender] = vote
        unreachable.remove(sender)
        if vote.summary?.leaderTimeout == nil {
            legacy.insert(sender)
        } else {
            legacy.remove(sender)
        }
    }

    /// The given servers, with this one's own summary. One that was not heard in this election may be complete by now.
    func attendance(
        of servers: [ServerID], with own: LogSummary, of server: ServerID,
        in verifier: QuorumVerifier
    ) -> Attendance {
        Attendance(
            servers.map { ($0, $0 == server ? own : votes[$0] == nil ? nil : summaries[$0]) },
            in: verifier)
    }

    func hasLegacyVoters(in verifier: QuorumVerifier) -> Bool {
        verifier.voters.contains(where: legacy.contains)
    }

    func mayFound(at now: Instant) -> Bool { foundingAt.map { $0 <= now } ?? false }
}
