import AviaryClient

/// A position in a `LockQueue`: the node or nodes by which this session waits and then holds.
struct Ticket: Sendable {
    /// One, or two with neighbouring numbers.
    let nodes: [CreatedNode]
    /// What tells this holder's late work from the next one's.
    let token: Zxid
    /// When the session was surely alive last, and the nodes were there.
    var confirmed: ContinuousClock.Instant
    /// One for each node, from before the wait on.
    var watches: [Watched<NodeData>] = []
    /// Whether the next holder's node has the same path.
    var isNameReused = false

    init(_ nodes: [CreatedNode], token: Zxid? = nil) {
        precondition(!nodes.isEmpty, "a ticket has a node")
        self.nodes = nodes
        self.token = token ?? nodes[0].stat.czxid
        confirmed = nodes.map(\.sentAt).min() ?? .now
    }

    /// Whether nothing was told of its nodes since they were looked at.
    var isUntouched: Bool { !watches.contains { $0.watch.hasEvent } }

    /// The first of its nodes' numbers; nil if the server gave one that cannot be read.
    var number: Int32? {
        nodes.compactMap { ContenderName($0.path.lastComponent)?.number }.min()
    }
}
