import AviaryWire

/// Why a voter without any data holds its vote back, and for how long.
///
/// It may be new, or have lost its disk. With its vote others could elect a leader that lacks what a
/// quorum had committed with this server's help, while a server that still has it is only late. So it
/// votes when it has heard of each other voter, or after `initLimit`, if somebody has to decide. If the
/// others have two histories, it sides with the larger group, and with nobody if there is none. Until
/// then it follows whom the others elect. Its votes have the zxid -1, which no server counts (as with
/// Apache's `db.autocreate=false`).
struct Patience: Hashable, Sendable {
    struct Held: Hashable, Sendable {
        let sender: ServerID
        let vote: Notification
    }

    private let limit: Int64
    /// Voters of whom nothing was heard, or that have a leader. That one may be about to go, and then
    /// what it committed last is theirs alone.
    private(set) var awaited: [ServerID]
    /// The last vote of each voter.
    private(set) var votes: [Held] = []
    private(set) var end: Instant?

    init(_ settings: QuorumSettings, _ membership: Membership) {
        limit = settings.initTime
        awaited = membership.verifier.voters.filter { $0 != settings.server }
    }

    mutating func begin(at now: Instant, into effects: inout [FastLeaderElection.Effect]) {
        end = now.adding(milliseconds: limit)
        if !awaited.isEmpty { effects.append(.report(.awaits(awaited))) }
    }

    mutating func hear(_ vote: Notification, from sender: ServerID) {
        awaited.removeAll { $0 == sender }
        // A voter that lets others go first does not show its log in its vote.
        let yields =
            vote.leader == Vote.nobody.leader && LogSummary(of: sender, in: vote)?.isBlank == false
        if vote.state != .looking || yields { awaited.append(sender) }
        votes.removeAll { $0.sender == sender }
        votes.append(Held(sender: sender, vote: vote))
    }

    /// There is no way yet to vote for one and harm nobody.
    mutating func prolong(at now: Instant) { end = now.adding(milliseconds: limit) }

    func isOver(at now: Instant) -> Bool { awaited.isEmpty || end.map { $0 <= now } ?? false }
}
