import AviaryWire
import DequeModule
import Zab

/// Replaces the tenants of a running server. A tenant with an unchanged name and scope keeps its usage.
package enum TenantReload {
    /// Afterwards, call `recountWatches` until it returns false.
    package static func begin(
        _ tenants: [Tenant], in core: inout ServerCore, into output: inout StepEffects
    ) {
        core.enter(&output)
        defer { core.leave(&output) }
        let former = core.connections.tenants.accounts.map(\.tenant)
        if former == tenants { return }
        let successors = former.map { old in
            tenants.firstIndex { $0.name == old.name && $0.scope == old.scope }.map {
                Tenant.ID($0)
            }
        }
        core.connections.tenants.replace(with: tenants, successors: successors)
        rejoinConnections(in: &core)
        if former.elementsEqual(tenants, by: { $0.name == $1.name && $0.scope == $1.scope }) {
            return
        }
        core.connections.tenants.watchRecountPosition = 0
        let subtrees = core.role == .looking ? SubtreeTenants() : core.connections.tenants.subtrees
        core.database.tree.recountEphemerals(for: subtrees, successors: successors)
    }

    private static func rejoinConnections(in core: inout ServerCore) {
        let slots = core.connections.slotsInUse
        // The connections that were within their tenant's limit keep their places.
        let counted = slots.filter { core.connections[$0].tenancy.isCounted }
        for slot in counted + slots.filter({ !core.connections[$0].tenancy.isCounted }) {
            var tenancy = TenantTable.Tenancy()
            if !core.connections.tenants.isEmpty {
                let writes =
                    core.connections[slot].flow.waiting.count
                    - core.connections[slot].flow.parkedCount
                tenancy.writePayers = Deque(repeating: [], count: writes)
            }
            core.connections[slot].tenancy = tenancy
            if core.connections[slot].phase != .new {
                core.connections.tenants.join(
                    &core.connections.slots[Int(slot)], core.database.access)
            }
            if core.connections[slot].flow.pause != nil {
                core.connections.list(slot, &core.context)
            }
        }
    }

    /// Charges a slice of the watches to their new tenants.
    ///
    /// - Returns: whether any are left.
    package static func recountWatches(in core: inout ServerCore) -> Bool {
        guard let position = core.connections.tenants.watchRecountPosition else { return false }
        let (slots, subtrees) = (core.connections.slots, core.connections.tenants.subtrees)
        let next = core.database.watches.reassign(
            from: position, count: Database.watchesPerSlice, subtrees
        ) {
            slots[Int($0)].tenancy.tenant
        }
        core.connections.tenants.watchRecountPosition = next
        return next != nil
    }
}
