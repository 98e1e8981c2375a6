import AviaryWire
import HeapModule
import NIOCore
import Zab

/// Reports tenants' usage, and pauses their connections.
extension ServerCore {
    package var tenantUsage: [(tenant: Tenant, usage: TenantUsage)] {
        tenants.accounts.enumerated().map { index, account in
            var usage = account.usage
            usage.watches = watches.tenantCounts[Tenant.ID(index)]
            let isByIdentity = if case .identity = account.tenant.scope { true } else { false }
            if isByIdentity ? isLeading : role != .looking {
                usage.ephemerals = tree.tenantEphemerals.counts[Tenant.ID(index)]
            }
            return (tenant: account.tenant, usage: usage)
        }
    }

    /// Caps a delay at this fraction of the session timeout, because the client's pings queue
    /// behind the delayed request and cannot renew the session.
    private static let longestDelaysPerTimeout: Int32 = 8

    /// Charges a request once, and returns whether it has to wait because a rate is exceeded.
    mutating func isDelayedByRate(_ frame: RawSpan, on slot: UInt32, reply: inout ByteBuffer)
        -> Bool
    {
        guard connections[slot].phase != .new else { return false }
        tenants.join(&connections[slot], preparer.access)
        if connections[slot].membership.isDelayed(at: now) { return true }
        if connections[slot].membership.resumeAt.take() != nil { return false }
        let longest = Int64(connections[slot].timeoutMilliseconds / Self.longestDelaysPerTimeout)
        guard tenants.delay(frame, on: &connections[slot], maximumMilliseconds: longest, at: now)
        else { return false }
        sessions.touch(connections[slot].session, at: now)
        answerQueuedPings(on: slot, every: longest / 2, reply: &reply)
        return true
    }

    /// Kazoo drops a connection whose ping goes unanswered, however many other replies it gets. That ping may not even
    /// have been read, so the reply is sent unasked; clients do not match ping replies with requests.
    private mutating func answerQueuedPings(
        on slot: UInt32, every interval: Int64, reply: inout ByteBuffer
    ) {
        guard connections[slot].phase == .established,
            connections[slot].membership.heartbeatAt <= now.monotonicMilliseconds
        else { return }
        connections[slot].membership.heartbeatAt = now.monotonicMilliseconds + interval
        reply.writeReply(ReplyHeader(xid: SpecialXid.ping, zxid: tree.lastProcessedZxid))
    }

    mutating func resumeDelayed() {
        while tenants.deadline <= now.monotonicMilliseconds, let delay = tenants.delays.popMin() {
            if connections.contains(delay.connection) { list(delay.connection.slot) }
        }
    }
}
