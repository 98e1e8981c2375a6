package import AviaryCore
package import AviaryText
package import AviaryWire
package import Zab

/// A server's state at one moment. It is copied under the lock in O(1), and formatted without it.
package struct ServerStatus: Sendable {
    package let now: Now
    package let mode: ServerMode
    package let role: QuorumPeer.Role
    package let isMember: Bool
    package let isReadOnly: Bool
    package let servesClients: Bool
    private let isEndingSessions: Bool
    /// Whether this member refuses to join the ensemble because its data conflicts with the
    /// leader's.
    let isExcluded: Bool
    let waiting: QuorumPeer.Waiting?
    let ensemble: EnsembleConfiguration?
    package let zxid: Zxid
    package let nodeCount: Int
    package let connectionCount: Int
    package let outstandingCount: Int
    package let watches: WatchSummary
    package let statistics: Statistics

    init(_ core: borrowing ServerCore, at now: Now) {
        self.now = now
        mode = core.mode
        role = core.role
        isMember = core.isMember
        isReadOnly = core.isReadOnly
        servesClients = core.servesClients
        isEndingSessions = core.isEndingSessions
        isExcluded = core.isExcluded && core.role == .looking
        waiting = core.waiting
        ensemble = core.ensemble
        zxid = core.tree.lastProcessedZxid
        nodeCount = core.znodeCount
        connectionCount = core.connectionCount
        outstandingCount = core.outstandingCount
        watches = core.watches.summary
        statistics = core.statistics
    }

    /// Whether this server has a quorum and no sessions left to end, or serves in read-only mode.
    package var isServing: Bool { role != .looking && !isEndingSessions || isReadOnly }

    /// Whether this server leads an ensemble; false if it is standalone.
    package var leads: Bool { role == .leading && isMember }
}
