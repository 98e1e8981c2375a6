import AviaryWire
import NIOCore

/// Carries out the decisions of the `TenantTable`.
extension ServerCore {
    package var tenantUsage: [(tenant: Tenant, usage: TenantUsage)] {
        connections.tenants.usage(
            watches: watches.tenantCounts, ephemerals: tree.tenantEphemerals.counts, as: role)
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
