import AviaryWire

/// Counts a tree's ephemeral nodes by tenant. The log has no identities, so a session's tenant is known only on the
/// leader, and only once the session has asked that leader for an ephemeral node.
struct TenantEphemerals: Sendable {
    fileprivate var subtrees = SubtreeTenants()
    fileprivate var owners: [SessionID: Tenant.ID] = [:]
    fileprivate(set) var counts = TenantCounts()

    @inline(__always)
    mutating func count(_ change: Int, at path: RawSpan, of session: SessionID) {
        if subtrees.isEmpty && owners.isEmpty { return }
        counts.add(change, to: tenants(at: path, of: session))
    }

    func tenants(at path: RawSpan, of session: SessionID) -> TenantPair {
        TenantPair(identity: owners[session], subtree: subtrees[path])
    }

    /// Forgets a session's tenant. Call after the session's nodes have been deleted.
    mutating func forget(_ session: SessionID) {
        owners[session] = nil
        owners.releaseSpareCapacity()
    }
}

extension DataTree {
    /// Recounts from scratch. O(ephemeral nodes) if there are tenants by subtree.
    mutating func countEphemerals(for subtrees: SubtreeTenants) {
        var tally = TenantEphemerals(subtrees: subtrees)
        var cursor = PathCursor()
        for (session, owned) in ephemerals where !subtrees.isEmpty {
            for id in owned {
                cursor.move(to: id, in: self)
                tally.count(1, at: cursor.path, of: session)
            }
        }
        tenantEphemerals = tally
    }

    /// - Parameter successors: the new id of each former tenant; nil if it is gone.
    mutating func recountEphemerals(for subtrees: SubtreeTenants, successors: [Tenant.ID?]) {
        let owners = tenantEphemerals.owners
        countEphemerals(for: subtrees)
        for (session, tenant) in owners { assign(session, to: successors[Int(tenant)]) }
    }

    /// Charges all of a session's ephemeral nodes, existing and future, to this tenant.
    mutating func assign(_ session: SessionID, to tenant: Tenant.ID?) {
        let former = tenantEphemerals.owners[session]
        if former == tenant { return }
        let owned = ephemerals[session]?.count ?? 0
        tenantEphemerals.counts.add(-owned, to: TenantPair(identity: former, subtree: nil))
        tenantEphemerals.counts.add(owned, to: TenantPair(identity: tenant, subtree: nil))
        tenantEphemerals.owners[session] = tenant
    }
}
