import AviaryWire
import DequeModule
import Zab

/// Replaces the tenants of a running server. A tenant with an unchanged name and scope keeps its usage.
extension ServerCore {
    /// If there are many watches, later steps go on to charge them to their new tenants.
    mutating func replaceTenants(with tenants: [Tenant]) {
        let former = connections.tenants.accounts.map(\.tenant)
        if former == tenants { return }
        let successors = former.map { old in
            tenants.firstIndex { $0.name == old.name && $0.scope == old.scope }.map {
                Tenant.ID($0)
            }
        }
        connections.tenants.replace(with: tenants, successors: successors)
        rejoinConnections()
        if former.elementsEqual(tenants, by: { $0.name == $1.name && $0.scope == $1.scope }) {
            return
        }
        connections.tenants.watchRecountPosition = 0
        let subtrees = role == .looking ? SubtreeTenants() : connections.tenants.subtrees
        database.tree.recountEphemerals(for: subtrees, successors: successors)
        recountWatches()
    }

    private mutating func rejoinConnections() {
        let slots = connections.slotsInUse
        // The connections that were within their tenant's limit keep their places.
        let counted = slots.filter { connections[$0].tenancy.isCounted }
        for slot in counted + slots.filter({ !connections[$0].tenancy.isCounted }) {
            var tenancy = TenantTable.Tenancy(isResumed: connections[slot].tenancy.isResumed)
            if !connections.tenants.isEmpty {
                let writes =
                    connections[slot].flow.waiting.count - connections[slot].flow.parkedCount
                tenancy.writePayers = Deque(repeating: [], count: writes)
            }
            connections[slot].tenancy = tenancy
            if connections[slot].phase != .new {
                connections.tenants.join(&connections.slots[Int(slot)], database.access)
            }
            if connections[slot].flow.pause != nil {
                connections.list(slot, &context)
            }
        }
    }

    /// Charges a slice of the watches to their new tenants.
    mutating func recountWatches() {
        guard let position = connections.tenants.watchRecountPosition else { return }
        let (slots, subtrees) = (connections.slots, connections.tenants.subtrees)
        let next = database.watches.reassign(
            from: position, count: Database.watchesPerSlice, subtrees
        ) {
            slots[Int($0)].tenancy.pair(subtree: $1)
        }
        connections.tenants.watchRecountPosition = next
    }

    /// Whether the limits on watches are suspended, because the tenants have just changed.
    package var isRecountingWatches: Bool { connections.tenants.watchRecountPosition != nil }
}
