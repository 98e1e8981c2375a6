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

extension [Tenant] {
    /// The tenants whose subtree begins at this top-level node: by their path, or by their name.
    package func indices(withTop top: ByteString) -> [Int] {
        let key = TenantName("\(top)")?.key
        return indices.filter { index in
            switch self[index].scope {
            case .subtree(let name): name == top
            case .identity: self[index].name == key
            }
        }
    }
}

/// A request that one of a tenant's limits has refused.
package struct TenantRefusal: Hashable, Sendable {
    /// The last part of the limit's key.
    package enum Limit: String, Sendable {
        case connections, watches, ephemerals
    }

    package let tenant: String
    package let limit: Limit
    package let allowed: Int
}

/// The use of a limit that applies to each member.
///
/// A restart moves sessions to the other members, perhaps all to one. So the limit counts only the
/// sessions that began here, and all sessions together may take the limits of all members.
struct MemberUse {
    let count: Int
    /// The part of `count` that belongs to resumed sessions.
    let resumedCount: Int
    /// Zero means no limit.
    let limit: Int
    let memberCount: Int

    func hasRoom(forResumed isResumed: Bool) -> Bool {
        limit == 0 || count < limit * memberCount && (isResumed || count - resumedCount < limit)
    }

    /// One or more if a new session has no room.
    var fullness: Double {
        if limit == 0 { return 0 }
        return max(Double(count - resumedCount), Double(count) / Double(memberCount))
            / Double(limit)
    }
}

/// A tenant's resource usage on this server.
package struct TenantUsage: Hashable, Sendable {
    package var requests = 0
    /// Bytes of requests and their replies.
    package var bytes = 0
    package var delayedRequests = 0
    /// Rejected requests and new sessions, including the writes that its quota has rejected.
    package var refusals = 0
    package var connections = 0
    package var watches = 0
    /// The number of ephemeral nodes; nil if only the leader knows it.
    package var ephemerals: Int?
    /// Nil if its subtree has none.
    package var quota: QuotaUse?
    /// The used share of the limit that is closest to refusing a request. Rates refuse nothing.
    package var fullness = 0.0
}

/// The tenants that a watch or a node is charged to: at most one by identity and one by subtree.
struct TenantPair: Hashable, Sendable {
    // These fields are not optionals, so that a pair fits in a watcher's padding.
    private var identity = Tenant.ID.max
    private var subtree = Tenant.ID.max
    /// Whether it is for the watch of a resumed session.
    private(set) var isResumed = false

    static let none = TenantPair(identity: nil, subtree: nil)

    init(identity: Tenant.ID?, subtree: Tenant.ID?, isResumed: Bool = false) {
        self.identity = identity ?? .max
        self.subtree = subtree ?? .max
        self.isResumed = isResumed && (identity != nil || subtree != nil)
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

/// The watches of each tenant. A connection's watches on one path count as one.
struct TenantWatchCounts: Hashable, Sendable {
    private(set) var all = TenantCounts()
    private(set) var resumed = TenantCounts()

    @inline(__always)
    mutating func add(_ change: Int, to pair: TenantPair) {
        all.add(change, to: pair)
        if pair.isResumed { resumed.add(change, to: pair) }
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
