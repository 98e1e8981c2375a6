package import AviaryWire

/// An application whose use of a server is measured, and perhaps limited. A limit of 0 means no
/// limit.
package struct Tenant: Hashable, Sendable {
    package enum Scope: Hashable, Sendable {
        /// The connections that this ACL identity matches.
        case identity(Identity)
        /// The requests for the top-level node with this name, and for its subtree.
        case subtree(ByteString)
    }

    /// An index into `LiveSettings.tenants`.
    typealias ID = UInt8
    package static let maximumCount = Int(ID.max)

    package let name: String
    package let scope: Scope
    package var requestsPerSecond = 0
    package var bytesPerSecond = 0
    package var connections = 0
    package var watches = 0
    package var ephemerals = 0

    package init(name: String, scope: Scope) {
        self.name = name
        self.scope = scope
    }
}

/// A tenant's resource usage on this server.
package struct TenantUsage: Hashable, Sendable {
    package var requests = 0
    /// Bytes of requests and their replies.
    package var bytes = 0
    package var delayedRequests = 0
    /// Rejected requests and new sessions.
    package var refusals = 0
    package var connections = 0
    package var watches = 0
    /// The number of ephemeral nodes; nil if only the leader knows it.
    package var ephemerals: Int?
}

/// The tenants that a watch or a node is charged to: at most one by identity and one by subtree.
struct TenantPair: Hashable, Sendable {
    // These fields are not optionals, so that a pair fits in a watcher's padding.
    private var identity = Tenant.ID.max
    private var subtree = Tenant.ID.max

    static let none = TenantPair(identity: nil, subtree: nil)

    init(identity: Tenant.ID?, subtree: Tenant.ID?) {
        self.identity = identity ?? .max
        self.subtree = subtree ?? .max
    }

    var ids: [Tenant.ID] { [identity, subtree].filter { $0 != .max } }
}

/// A counter for each tenant.
struct TenantCounts: Hashable, Sendable {
    private var counts: [Int] = []

    subscript(id: Tenant.ID) -> Int { Int(id) < counts.count ? counts[Int(id)] : 0 }

    @inline(__always)
    mutating func add(_ change: Int, to pair: TenantPair) {
        if pair != .none { add(change, to: pair.ids) }
    }

    mutating func add(_ change: Int, to ids: [Tenant.ID]) {
        for id in ids {
            while counts.count <= Int(id) { counts.append(0) }
            counts[Int(id)] += change
        }
    }
}

/// Finds the tenant of a path.
struct SubtreeTenants: Sendable {
    private var ids: [ByteString: Tenant.ID] = [:]

    init(_ tenants: [Tenant] = []) {
        for (index, tenant) in tenants.enumerated() {
            if case .subtree(let name) = tenant.scope { ids[name] = Tenant.ID(index) }
        }
    }

    var isEmpty: Bool { ids.isEmpty }

    subscript(path: RawSpan) -> Tenant.ID? {
        guard !ids.isEmpty, let name = path.topName else { return nil }
        return ids[ByteString([UInt8](copying: name))]
    }
}
