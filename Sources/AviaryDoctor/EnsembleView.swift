package import AviaryText
package import AviaryWire
package import Zab

/// The state of each member of an ensemble, from the member's own answers or else from the
/// leader's. A member that neither source covers is unknown, and never counts as healthy.
package struct EnsembleView: Sendable {
    /// What to do about servers that serve different trees.
    package static let splitRemedy =
        "Back up every tree, and choose the one to keep. Stop the other servers, run aviary data set-aside "
        + "on each, and start them with the server.N lines of those that you keep. Add any that are "
        + "no longer members with aviary ensemble add."

    package enum State: String, Sendable {
        /// The member leads, or follows the view's leader.
        case inSync = "in-sync"
        /// The member serves, but is a second leader or follows a second leader.
        case otherLeader = "other-leader"
        /// The member's disk is full or hung. The member serves reads until it leaves the quorum.
        case logNotWritable = "log-not-writable"
        /// The member is running, but is not part of the quorum.
        case looking
        case down
        case unknown
    }

    package struct Status: Sendable, Hashable {
        package var state: State
        /// The mode that `srvr` reports; nil unless the member is serving.
        package var mode: ServerMode?
        package var zxid: Zxid?
        /// The name under which the member was probed, or its answers were relayed; nil if neither.
        package var server: String?
        /// Whether `server` is a guessed address, where nothing shows that the member is there.
        package var isAssumed = false
        /// The member's reason for waiting, if it was asked and gave one.
        package var waiting: String?
        /// See `MemberSample.diskProblem`.
        package var diskProblem: String?
        package var priorityObstacle: String?
        /// To the leader; only Aviary's members under an Aviary leader report it.
        package var roundTripMilliseconds: Int?
        /// How much longer `leaderPriority` is suspended or backs off; nil if it is not known to be set.
        package var priorityWaitSeconds: Int?

        /// Whether the member can be relied on in a quorum. One that cannot write its directories may
        /// serve for now, but drops out at the next election or change of members.
        package var countsTowardsQuorum: Bool { state == .inSync && diskProblem == nil }

        /// Whether the member has reported that it will not follow the leader.
        package var hasConflict: Bool { waiting?.contains("conflicts with the leader") == true }

        package init(_ state: State, mode: ServerMode? = nil) {
            self.state = state
            self.mode = mode
        }
    }

    package let configuration: EnsembleConfiguration
    private var statuses: [ServerID: Status]
    /// The names of all servers that report being the leader, including non-members.
    private var leaders: [String] = []
    /// Whether a server is assumed to be a voter in sync, but the leader's count does not confirm that.
    package private(set) var hasUnconfirmedVoters = false

    package init(_ configuration: EnsembleConfiguration, statuses: [ServerID: Status]) {
        self.configuration = configuration
        self.statuses = statuses
    }

    /// - Parameters:
    ///   - unresponsive: members whose host did not respond. A leader keeps counting such a follower
    ///     for `syncLimit` more ticks, so the leader's count does not prove that they are in sync.
    ///   - down: members that another member cannot reach. That outweighs an assumed server.
    package init(
        _ configuration: EnsembleConfiguration, servers: [MemberFacts],
        unresponsive: [ServerID] = [], down: [ServerID] = []
    ) {
        self.init(configuration, statuses: [:])
        let leading = servers.distinctLeaders
        let leader = leading.max { rank(of: $0) < rank(of: $1) }
        leaders = leading.map(\.name)
        let named = servers.compactMap(\.now.leaderID)
        let leaderID =
            leader.map(\.id)
            ?? named.max { one, other in named.count { $0 == one } < named.count { $0 == other } }
        for member in configuration.members {
            let own = servers.filter { $0.id == member.id }
            guard let facts = own.first(where: { $0.now.mode != nil }) ?? own.first else {
                continue
            }
            var status = Status(facts)
            if facts.isUnderAnotherLeader(than: leader, leaderID) { status.state = .otherLeader }
            statuses[member.id] = status
        }

        // An assumed second leader stays, as evidence of a split.
        for id in down
        where statuses[id] == nil || self[id].isAssumed && self[id].state != .otherLeader {
            statuses[id] = Status(.down)
        }
        if let count = leader?.now.syncedVotingFollowers {
            inferVoters(syncedFollowers: count, unresponsive: unresponsive)
        }
    }

    package subscript(id: ServerID) -> Status { statuses[id] ?? Status(.unknown) }

    package var leader: ServerID? {
        configuration.voters.first { self[$0].mode == .leader && self[$0].state != .otherLeader }
    }

    /// The evidence for more than one leader, as a clause; nil if there is none.
    package var split: String? {
        if leaders.count > 1 { return "\(leaders.joined(separator: " and ")) each lead" }
        let ids = members(.otherLeader).map(\.description)
        if ids.isEmpty { return nil }
        return ids.count == 1
            ? "server \(ids[0]) follows another leader"
            : "servers \(ids.joined(separator: ", ")) follow another leader"
    }

    package func members(_ state: State) -> [ServerID] {
        configuration.members.map(\.id).filter { self[$0].state == state }
    }

    /// How many more voters may fail, in the worst case, without losing the quorum; negative if the
    /// quorum is already lost. This is a lower bound if the state of some voters is unknown.
    package var spareVoters: Int {
        let voters = configuration.voters
        if configuration.groups.isEmpty {
            return voters.count { self[$0].state == .inSync } - (voters.count / 2 + 1)
        }
        let verifier = configuration.verifier
        let groups = configuration.groups.filter {
            $0.servers.contains { verifier.weight(of: $0) > 0 }
        }
        let costs = groups.map { failuresToLose($0, verifier) }.sorted()
        // The quorum is lost once half of the groups are lost.
        return costs.prefix((costs.count + 1) / 2).reduce(0, +) - 1
    }

    /// Whether a voter serves, but would drop out in the election after a failure.
    package var hasUnwritableVoter: Bool {
        configuration.voters.contains { self[$0].state == .inSync && !self[$0].countsTowardsQuorum }
    }

    /// The number of failures that operators are told the ensemble survives.
    package var mayFail: Int { hasUnwritableVoter ? 0 : max(0, spareVoters) }

    /// The fewest failures that leave a group with at most half of its weight.
    private func failuresToLose(_ group: EnsembleConfiguration.Group, _ verifier: QuorumVerifier)
        -> Int
    {
        let half = group.servers.map(verifier.weight).reduce(0, +) / 2
        let weights = group.servers.filter { self[$0].state == .inSync }.map(verifier.weight)
            .sorted()
        return weights.indices.count { weights[...$0].reduce(0, +) > half }
    }

    /// The in-sync voters whose individual failure would lose the quorum.
    var indispensableVoters: [ServerID] {
        let inSync = configuration.voters.filter { self[$0].state == .inSync }
        return inSync.filter { id in !configuration.verifier.isQuorum(inSync.filter { $0 != id }) }
    }

    /// Ranks a leader, in case there are several. The view uses the leader that has the view's
    /// member list and the most followers.
    private func rank(of leader: MemberFacts) -> (Int, Int, Int, Zxid) {
        let list = leader.now.memberList
        let hasList =
            list?.version == configuration.version && list?.hasSameVotes(as: configuration) == true
        let isVoter = leader.id.map(configuration.voters.contains) ?? false
        return (
            hasList ? 1 : 0, isVoter ? 1 : 0, leader.now.syncedVotingFollowers ?? 0,
            leader.now.zxid ?? .zero
        )
    }

    /// Infers the state of voters from the leader's count of synced followers, if they were not
    /// found, or only assumed. This is possible only if the count includes either none or all of them.
    private mutating func inferVoters(syncedFollowers: Int, unresponsive: [ServerID]) {
        let voters = configuration.voters
        let assumed = voters.filter {
            self[$0].isAssumed && self[$0].mode != .leader && self[$0].state != .otherLeader
        }
        let seen = voters.count {
            self[$0].mode == .follower && self[$0].state != .otherLeader && !assumed.contains($0)
        }
        let unseen = syncedFollowers - seen
        let areAllCounted =
            unseen > 0 && unseen >= voters.count { self[$0].mode == nil || assumed.contains($0) }

        for id in voters where statuses[id] == nil {
            if unseen <= 0 {
                statuses[id] = Status(.down)
            } else if areAllCounted, !unresponsive.contains(id) {
                statuses[id] = Status(.inSync, mode: .follower)
            }
        }

        for id in assumed {
            if areAllCounted {
                // The member follows, so a server that does not is another one.
                if self[id].mode != .follower { statuses[id] = Status(.inSync, mode: .follower) }
            } else if self[id].state == .inSync {
                hasUnconfirmedVoters = true
                if unseen <= 0 {
                    statuses[id] = Status(.down)
                } else {
                    statuses[id]?.state = .unknown
                }
            }
        }
    }
}

extension [MemberFacts] {
    /// The servers that lead. A server probed at two addresses counts once, where that can be
    /// detected.
    package var distinctLeaders: [MemberFacts] {
        (filter { $0.id != nil } + filter { $0.id == nil }).reduce(into: []) { leaders, server in
            if server.now.mode == .leader, !leaders.contains(where: server.isSameLeader) {
                leaders.append(server)
            }
        }
    }
}

extension MemberFacts {
    fileprivate func isSameLeader(as other: MemberFacts) -> Bool {
        if name == other.name { return true }
        guard now.zxid?.epoch == other.now.zxid?.epoch, now.memberList == other.now.memberList
        else { return false }
        // Without `conf`, a server behind a tunnel or a load balancer has no known id. If exactly
        // one of the two ids is unknown, assume that both addresses reach the same server.
        if id == nil || other.id == nil { return id != other.id }
        return id == other.id
    }

    /// Whether this server is a different leader, or follows one. Aviary's followers report their
    /// leader's id. Other learners report only the epoch of their last transaction, which stays
    /// behind the leader's epoch until the leader has committed something.
    fileprivate func isUnderAnotherLeader(than leader: MemberFacts?, _ leaderID: ServerID?) -> Bool
    {
        guard reach == .answers else { return false }
        if now.mode == .leader { return leader.map(isSameLeader) == false }
        guard now.mode?.isLearner == true else { return false }
        if let named = now.leaderID, let leaderID { return named != leaderID }
        guard let own = now.zxid, let leading = leader?.now.zxid else { return false }
        return own.epoch > leading.epoch || own.epoch < leading.epoch && leading.counter > 0
    }
}

extension EnsembleView.Status {
    fileprivate init(_ facts: MemberFacts) {
        let sample = facts.now
        let state: EnsembleView.State =
            if facts.reach != .answers {
                .down
            } else if !sample.isLogWritable {
                .logNotWritable
            } else {
                sample.mode == .leader || sample.mode?.isLearner == true ? .inSync : .looking
            }
        self.init(state, mode: sample.mode)
        zxid = sample.zxid
        server = facts.name
        isAssumed = facts.source == .assumed
        (waiting, diskProblem) = (sample.waiting, sample.diskProblem)
        priorityObstacle = sample.priorityObstacle
        roundTripMilliseconds = sample.value("leader_round_trip_seconds").flatMap {
            Int(exactly: ($0 * 1000).rounded())
        }
        priorityWaitSeconds = sample.values?["leader_priority_wait_seconds"].flatMap { Int($0) }
    }
}
