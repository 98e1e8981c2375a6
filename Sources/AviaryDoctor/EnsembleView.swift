package import AviaryWire
package import Zab

/// The state of each member of an ensemble, from its own answers or else from its leader's.
/// A member that neither reports on is unknown, and never counts as healthy.
package struct EnsembleView: Sendable {
    package enum State: String, Sendable {
        case inSync = "in-sync"
        /// Its disk is full or hangs. It serves reads until it leaves the quorum.
        case logNotWritable = "log-not-writable"
        /// It runs, but is not part of the quorum.
        case looking
        case down
        case unknown
    }

    package struct Status: Sendable, Hashable {
        package var state: State
        /// As in `srvr`; nil unless it serves.
        package var mode: String?
        package var zxid: Zxid?
        /// The address at which it was probed; nil if no address is known to reach it.
        package var server: String?

        package init(_ state: State, mode: String? = nil) {
            self.state = state
            self.mode = mode
        }
    }

    package let configuration: EnsembleConfiguration
    private var statuses: [ServerID: Status]

    package init(_ configuration: EnsembleConfiguration, statuses: [ServerID: Status]) {
        self.configuration = configuration
        self.statuses = statuses
    }

    /// - Parameter unresponsive: members whose host did not respond. A leader counts such a follower for
    ///   `syncLimit` more ticks, so its count does not vouch for them.
    package init(
        _ configuration: EnsembleConfiguration, servers: [MemberFacts],
        unresponsive: [ServerID] = []
    ) {
        self.init(configuration, statuses: [:])
        for member in configuration.members {
            let own = servers.filter { $0.id == member.id }
            statuses[member.id] = (own.first { $0.now.mode != nil } ?? own.first).map(Status.init)
        }
        let leader = servers.first { $0.now.mode == "leader" }
        if let count = leader?.now.syncedVotingFollowers {
            inferVoters(syncedFollowers: count, unresponsive: unresponsive)
        }
    }

    package subscript(id: ServerID) -> Status { statuses[id] ?? Status(.unknown) }

    package var leader: ServerID? { configuration.voters.first { self[$0].mode == "leader" } }

    package func members(_ state: State) -> [ServerID] {
        configuration.members.map(\.id).filter { self[$0].state == state }
    }

    /// How many more voters may fail without losing a majority; negative if it is lost. A lower
    /// bound while voters are unknown.
    package var spareVoters: Int {
        let voters = configuration.voters
        return voters.count { self[$0].state == .inSync } - (voters.count / 2 + 1)
    }

    /// The leader only counts its followers, which settles the unknown ones if it has none of them,
    /// or all.
    private mutating func inferVoters(syncedFollowers: Int, unresponsive: [ServerID]) {
        let voters = configuration.voters
        let unseen = syncedFollowers - voters.count { self[$0].mode == "follower" }
        let candidates = voters.count { self[$0].mode == nil }
        for id in voters where statuses[id] == nil {
            if unseen <= 0 {
                statuses[id] = Status(.down)
            } else if unseen >= candidates, !unresponsive.contains(id) {
                statuses[id] = Status(.inSync, mode: "follower")
            }
        }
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
                ["leader", "follower", "observer"].contains(sample.mode) ? .inSync : .looking
            }
        self.init(state, mode: sample.mode)
        zxid = sample.zxid
        server = facts.name
    }
}
