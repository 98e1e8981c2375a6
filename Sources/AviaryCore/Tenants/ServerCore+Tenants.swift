import AviaryWire
import NIOCore
import Zab

/// Carries out the decisions of the `TenantTable`.
extension ServerCore {
    /// Each tenant's usage, with the counts of the watch table and the tree.
    package var tenantUsage: [(tenant: Tenant, usage: TenantUsage)] {
        let tenants = connections.tenants.accounts.map(\.tenant)
        var quotas: [Int: QuotaUse] = [:]
        for quota in tenants.isEmpty ? [] : tree.quotaUse {
            for index in tenants.indices(withTop: quota.namespace) { quotas[index] = quota }
        }
        return tenants.indices.map { (tenants[$0], usage(of: Tenant.ID($0), quota: quotas[$0])) }
    }

    private func usage(of id: Tenant.ID, quota: QuotaUse?) -> TenantUsage {
        let tenant = connections.tenants[id].tenant
        let watchUse = connections.tenants.watchUse(of: id, watches.tenantCounts)
        var usage = connections.tenants[id].usage
        (usage.watches, usage.quota) = (watchUse.count, quota)

        let isByIdentity = if case .identity = tenant.scope { true } else { false }
        if isByIdentity ? role == .leading : role != .looking {
            usage.ephemerals = tree.tenantEphemerals.counts[id]
        }

        let limited = [
            (Int64(usage.ephemerals ?? 0), Int64(tenant.ephemerals)),
            (quota?.count ?? 0, quota?.countLimit ?? 0), (quota?.bytes ?? 0, quota?.byteLimit ?? 0),
        ]
        usage.fullness = limited.filter { $1 > 0 }.map { Double($0) / Double($1) }.reduce(
            max(connections.tenants.connectionUse(of: id).fullness, watchUse.fullness), max)
        return usage
    }

    /// Charges a request to its tenants, unless it is already charged, and returns whether a rate
    /// limit delays the request.
    mutating func isDelayedByRate(_ frame: RawSpan, on slot: UInt32, reply: inout ByteBuffer)
        -> Bool
    {
        let pace = connections.tenants.pace(
            frame, on: &connections.slots[Int(slot)], database.access, at: now)
        if case .delay(let answersPing) = pace {
            sessions.touch(connections[slot].session, at: now)
            if answersPing {
                reply.writeReply(ReplyHeader(xid: SpecialXid.ping, zxid: tree.lastProcessedZxid))
            }
        }
        return pace != .proceed
    }
}
