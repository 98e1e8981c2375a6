import AviaryClient

/// A position in a `LockQueue`: this session's node or nodes, both while it waits for the lock and
/// while it holds the lock.
struct Ticket: Sendable {
    /// One node, or two with consecutive numbers.
    let nodes: [CreatedNode]
    /// The fencing token.
    let token: Zxid
    /// The last time at which the session was known to be alive and the nodes to exist.
    var confirmed: ContinuousClock.Instant
    /// One watch per node, set before waiting.
    var watches: [Watched<NodeData>] = []
    /// Whether the next holder's node has the same path.
    var isNameReused = false

    init(_ nodes: [CreatedNode], token: Zxid? = nil) {
        precondition(!nodes.isEmpty, "a ticket has a node")
        self.nodes = nodes
        self.token = token ?? nodes[0].stat.czxid
        confirmed = nodes.map(\.sentAt).min() ?? .now
    }

    /// Whether none of the watches has fired.
    var isUntouched: Bool { !watches.contains { $0.watch.hasEvent } }

    /// The lowest sequence number of its nodes; nil if none can be parsed.
    var number: Int32? {
        nodes.compactMap { ContenderName($0.path.lastComponent)?.number }.min()
    }
}
