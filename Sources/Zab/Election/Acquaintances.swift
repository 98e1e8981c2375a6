import AviaryWire

/// What is known of the other voters' histories, and so whose votes count.
///
/// After disks were lost or restored, an ensemble can have members of two histories. Neither may elect
/// or follow the other, however their epochs compare: one of the two would be lost.
struct Acquaintances: Hashable, Sendable {
    private let server: ServerID
    private var own = LogSummary(last: .zero, committed: .zero)
    /// What this server tells others of its history; nil if it knows only where its log ends.
    private(set) var told: LogSummary?
    private var summaries: [ServerID: LogSummary] = [:]
    /// Voters of whom something was heard in this election.
    private(set) var heard: [ServerID] = []
    /// Voters that announce no `leaderTimeout`: Apache's, and those of earlier releases.
    private(set) var legacy: Set<ServerID> = []
    private var reported: [ServerID] = []
    /// Whether this server's staying out is reported.
    private(set) var isOut = false
    /// Voters whose history this server, being without any, does not help to prevail.
    private var outsiders: [ServerID] = []
    private var isTorn = false
    /// Leaders that this server would not follow, and their epochs.
    private var refused: [ServerID: Int64] = [:]

    init(of server: ServerID) {
        self.server = server
    }

    mutating func begin(with summary: LogSummary?, lastZxid: Zxid, currentEpoch: Int64) {
        told = summary
        own = summary ?? LogSummary(logEndingWith: lastZxid, in: currentEpoch)
        heard = []
        isOut = false
        outsiders = []
    }

    mutating func update(_ summary: LogSummary) {
        told = summary
        own = summary
    }

    mutating func hear(
        _ vote: Notification, from sender: ServerID, isLooking: Bool,
        into effects: inout [FastLeaderElection.Effect]
    ) {
        if !heard.contains(sender) { heard.append(sender) }
        if vote.summary?.leaderTimeout == nil {
            legacy.insert(sender)
        } else {
            legacy.remove(sender)
        }
        if let summary = LogSummary(of: sender, in: vote) { summaries[sender] = summary }
        let areBothLooking = isLooking && vote.state == .looking
        guard let summary = summaries[sender],
            areBothLooking ? !summary.canElect(with: own) : !summary.isCompatible(with: own)
        else {
            reported.removeAll { $0 == sender }
            return
        }
        let disagreement = QuorumPeer.Disagreement(
            other: sender, committed: own.committed, theirs: max(summary.committed, summary.last))
        if !reported.contains(sender) {
            reported.append(sender)
            effects.append(.report(.stranger(disagreement)))
        }
        if isLooking, vote.state != .looking, !isOut {
            isOut = true
            effects.append(.report(.staysOut(disagreement)))
        }
    }

    mutating func note(_ summary: LogSummary, of server: ServerID) { summaries[server] = summary }

    func summary(of server: ServerID) -> LogSummary? { summaries[server] }

    func isAhead(of server: ServerID) -> Bool { summaries[server].map(own.isAhead) ?? true }

    /// Whether a candidate is known to lack what this server knows to be committed.
    func lacksCommitted(_ vote: Vote) -> Bool {
        summaries[vote.leader].map { $0.last == vote.zxid && !$0.covers(own) } ?? false
    }

    /// The same for what other voters have reported in this election, if they could lead in its place.
    func lacksCommittedOfOthers(_ vote: Vote, in verifier: QuorumVerifier) -> Bool {
        guard let summary = summaries[vote.leader], summary.last == vote.zxid else { return false }
        return heard.contains {
            verifier.weight(of: $0) > 0 && !areStrangers($0)
                && summaries[$0].map(summary.covers) == false
        }
    }

    /// Whether one of these is known to have another history than this server.
    func areStrangers(_ servers: ServerID...) -> Bool {
        servers.contains { other in
            other != server
                && (outsiders.contains(other)
                    || summaries[other].map { !$0.isCompatible(with: own) } ?? false)
        }
    }

    /// A server without data sides with the history that most others share.
    ///
    /// - Returns: false if there is no such history, so that its vote would hide what somebody has.
    mutating func sides(into effects: inout [FastLeaderElection.Effect]) -> Bool {
        let others = summaries.filter { $0.key != server && !$0.value.isEmpty }
            .sorted { $0.key < $1.key }
        let groups = others.map { other in
            let group = others.filter { $0.value.isCompatible(with: other.value) }
            // A voter that knows little of its past fits several histories, and does not make them one.
            let isOneHistory = group.allSatisfy { one in
                group.allSatisfy { $0.value.isCompatible(with: one.value) }
            }
            return isOneHistory ? group.map(\.key) : []
        }
        let largest = groups.max { $0.count < $1.count } ?? []
        outsiders = others.map(\.key).filter { !largest.contains($0) }
        let isClear = zip(others, groups).allSatisfy { other, group in
            largest.contains(other.key) || group.count < largest.count
        }
        if !isClear, !isTorn { effects.append(.report(.torn(largest, outsiders))) }
        isTorn = !isClear
        return isClear
    }

    var hasOutsiders: Bool { !outsiders.isEmpty }

    /// Whether a conflict of histories was reported with a voter that takes part in this election.
    var hasConflict: Bool { reported.contains(where: heard.contains) || isTorn && hasOutsiders }

    /// This server will not follow a leader in its epoch.
    mutating func refuse(_ leader: ServerID, in epoch: Int64) { refused[leader] = epoch }

    func hasRefused(_ vote: Vote) -> Bool { refused[vote.leader] == vote.peerEpoch }
}
