import AviaryWire
import DequeModule
import HeapModule

/// A server's per-tenant state, except for the counts that the watch table and the tree keep.
struct TenantTable: ~Copyable, Sendable {
    struct Account: Sendable {
        let tenant: Tenant
        var usage = TenantUsage()
        var requests: RateLimiter
        var bytes: RateLimiter
        /// The part of `usage.connections` that has resumed a session.
        var resumedConnections = 0
        var notices: [TenantRefusal.Limit: NoticePace] = [:]
    }

    /// A connection's tenant state.
    struct Tenancy: Sendable {
        /// Whether the connection has resumed a session, instead of creating one.
        var isResumed = false
        var tenant: Tenant.ID?
        /// Whether the connection is counted against its tenant's connection limit.
        var isCounted = false
        /// How many identities the connection had when its tenant was determined. Identities are
        /// never removed.
        var identityCount = 0
        /// When the connection's next request, already charged, may proceed; in monotonic
        /// milliseconds.
        var resumeAt: Int64?
        /// When the connection is next sent a ping reply, if it is still delayed at that time.
        var heartbeatAt = Int64.min
        /// The tenants charged for the request that is being admitted.
        var payers: [Tenant.ID] = []
        /// The tenants charged for the reply to each write in flight.
        var writePayers: Deque<[Tenant.ID]> = []

        func isDelayed(at now: Now) -> Bool { resumeAt ?? .min > now.monotonicMilliseconds }

        /// The tenants that pay for a watch of this connection.
        func pair(subtree: Tenant.ID?) -> TenantPair {
            TenantPair(identity: tenant, subtree: subtree, isResumed: isResumed)
        }
    }

    /// A write's effect on the ephemeral counts: each tenant is listed once per node.
    struct EphemeralChange: Sendable {
        var added: [Tenant.ID] = []
        var removed: [Tenant.ID] = []

        func add(to counts: inout TenantCounts, times factor: Int) {
            counts.add(factor, to: added)
            counts.add(-factor, to: removed)
        }
    }

    struct Delay: Comparable, Sendable {
        let resumeAt: Int64
        let connection: ConnectionID

        static func < (left: Self, right: Self) -> Bool { left.resumeAt < right.resumeAt }
    }

    private(set) var accounts: [Account]
    let isEmpty: Bool
    let subtrees: SubtreeTenants
    /// The tenants' identities in matching order: users, then addresses, then `world:anyone`.
    private let identities: [(identity: Identity, tenant: Tenant.ID)]
    /// The members that clients can connect to, observers included.
    var memberCount = 1
    var delays = Heap<Delay>()
    /// How far the watches have been charged to reloaded tenants; nil once all have. Until then the
    /// counts are wrong, and the limits on watches do not apply.
    var watchRecountPosition: Int?
    /// The ephemeral changes that are proposed but not yet applied.
    private var proposals = Backlog<(zxid: Zxid, change: EphemeralChange)>()
    private(set) var proposedEphemerals = TenantCounts()

    init(_ tenants: [Tenant]) {
        accounts = tenants.map {
            Account(
                tenant: $0, requests: RateLimiter(perSecond: $0.requestsPerSecond),
                bytes: RateLimiter(perSecond: $0.bytesPerSecond))
        }
        isEmpty = tenants.isEmpty
        subtrees = SubtreeTenants(tenants)
        let named = tenants.enumerated().compactMap { index, tenant in
            if case .identity(let identity) = tenant.scope {
                (identity, Tenant.ID(index))
            } else {
                nil
            }
        }
        let ranks: [ByteString: Int] = ["ip": 1, "world": 2]
        identities = named.sorted {
            (ranks[$0.0.scheme] ?? 0, $0.1) < (ranks[$1.0.scheme] ?? 0, $1.1)
        }
    }

    /// Afterwards no connection is counted or delayed.
    ///
    /// - Parameter successors: the new id of each former tenant; nil if it is gone.
    mutating func replace(with tenants: [Tenant], successors: [Tenant.ID?]) {
        var table = TenantTable(tenants)
        for case (let account, let id?) in zip(accounts, successors) {
            if account.tenant == table[id].tenant { table[id] = account }
            table[id].usage = account.usage
            (table[id].usage.connections, table[id].resumedConnections) = (0, 0)
        }
        while let (zxid, change) = proposals.popFirst() {
            let (added, removed) = (
                change.added.compactMap { successors[Int($0)] },
                change.removed.compactMap { successors[Int($0)] }
            )
            table.noteProposed(EphemeralChange(added: added, removed: removed), at: zxid)
        }
        table.watchRecountPosition = watchRecountPosition
        table.memberCount = memberCount
        self = table
    }

    /// The tenants by identity, in matching order.
    var namedIdentities: [(identity: Identity, name: String)] {
        identities.map { ($0.identity, self[$0.tenant].tenant.name) }
    }

    subscript(id: Tenant.ID) -> Account {
        _read { yield accounts[Int(id)] }
        _modify { yield &accounts[Int(id)] }
    }

    var deadline: Int64 { isEmpty ? .max : delays.min?.resumeAt ?? .max }

    func connectionUse(of id: Tenant.ID) -> MemberUse {
        MemberUse(
            count: self[id].usage.connections, resumedCount: self[id].resumedConnections,
            limit: self[id].tenant.connections, memberCount: memberCount)
    }

    func watchUse(of id: Tenant.ID, _ watches: TenantWatchCounts) -> MemberUse {
        MemberUse(
            count: watches.all[id], resumedCount: watches.resumed[id],
            limit: self[id].tenant.watches, memberCount: memberCount)
    }

    /// The tenant that these identities belong to. The superuser belongs to no tenant, so that
    /// tenant limits never lock an operator out.
    func tenant(of own: [Identity], _ access: AccessControl) -> Tenant.ID? {
        if own.contains(.superUser) { return nil }
        return identities.first { access.matches($0.identity, own) }?.tenant
    }

    mutating func release(_ tenancy: Tenancy) {
        guard tenancy.isCounted, let id = tenancy.tenant else { return }
        self[id].usage.connections -= 1
        if tenancy.isResumed { self[id].resumedConnections -= 1 }
    }

    mutating func noteProposed(_ change: EphemeralChange, at zxid: Zxid) {
        proposals.append((zxid: zxid, change: change))
        change.add(to: &proposedEphemerals, times: 1)
    }

    mutating func forgetProposals(upTo zxid: Zxid) {
        while let done = proposals.popFirst(if: { $0.zxid <= zxid }) {
            done.change.add(to: &proposedEphemerals, times: -1)
        }
    }
}
