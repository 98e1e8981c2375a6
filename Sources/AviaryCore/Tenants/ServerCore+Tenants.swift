import AviaryWire
import HeapModule
import NIOCore
import Zab

/// Measures and limits tenants. Above a rate, requests wait; above a count, they fail with `quotaExceeded`.
/// Neither ends a session.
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

    // MARK: Connections

    /// Determines a connection's tenant, and counts the connection if it is within the limit.
    ///
    /// - Returns: the tenant, if it is at its connection limit.
    @discardableResult
    mutating func joinTenant(_ slot: UInt32) -> Tenant.ID? {
        var membership = connections[slot].membership
        defer { connections[slot].membership = membership }
        let identities = connections[slot].identities
        if membership.identityCount != identities.count {
            tenants.release(membership)
            membership.isCounted = false
            membership.identityCount = identities.count
            membership.tenant = tenants.tenant(of: identities, preparer.access)
        }
        guard let id = membership.tenant, !membership.isCounted else { return nil }
        let limit = tenants[id].tenant.connections
        if limit > 0, tenants[id].usage.connections >= limit { return id }
        tenants[id].usage.connections += 1
        membership.isCounted = true
        return nil
    }

    /// The reason to refuse a new session. A connection that resumes a session is accepted, and
    /// only its requests are rejected.
    mutating func tenantRefusal(ofNewSessionOn slot: UInt32) -> ConnectionEnd? {
        // A client identified only by address may still authenticate as another tenant.
        guard !tenants.isEmpty, let id = joinTenant(slot),
            case .identity(let identity) = tenants[id].tenant.scope,
            identity.scheme == X509Policy.scheme
        else { return nil }
        tenants[id].usage.refusals += 1
        return .tooManyOfTenant(tenants[id].tenant.name, limit: tenants[id].tenant.connections)
    }

    /// Whether a request fails because its tenant has too many other connections.
    mutating func exceedsConnections(_ code: OpCode?, on slot: UInt32) -> Bool {
        guard code?.isMetered == true, let id = joinTenant(slot) else { return false }
        tenants[id].usage.refusals += 1
        return true
    }

    // MARK: Rates

    /// Caps a delay at this fraction of the session timeout, because the client's pings queue
    /// behind the delayed request and cannot renew the session.
    private static let longestDelaysPerTimeout: Int32 = 8

    /// Charges a request once, and delays it if a rate is exceeded.
    ///
    /// - Returns: the tenants to charge for its bytes; nil if it has to wait.
    mutating func admitByRate(_ frame: RawSpan, on slot: UInt32, reply: inout ByteBuffer) -> [Tenant
        .ID]?
    {
        guard connections[slot].phase != .new else { return [] }
        joinTenant(slot)
        let payers = payers(of: frame, on: slot)
        let time = now.monotonicMilliseconds
        if let resumeAt = connections[slot].membership.resumeAt {
            if resumeAt > time { return nil }
            connections[slot].membership.resumeAt = nil
            return payers
        }
        var resumeAt = time
        for id in payers {
            let readyAt = max(tenants[id].requests.readyAt, tenants[id].bytes.readyAt)
            if readyAt > time { tenants[id].usage.delayedRequests += 1 }
            resumeAt = max(resumeAt, readyAt)
            tenants[id].requests.take(1, at: now)
            tenants[id].usage.requests += 1
        }
        let longest = connections[slot].timeoutMilliseconds / Self.longestDelaysPerTimeout
        resumeAt = min(resumeAt, time + Int64(longest))
        if resumeAt == time { return payers }
        connections[slot].membership.resumeAt = resumeAt
        tenants.delays.insert(
            TenantTable.Delay(resumeAt: resumeAt, connection: connections[slot].id))
        sessions.touch(connections[slot].session, at: now)
        answerQueuedPings(on: slot, every: Int64(longest) / 2, reply: &reply)
        return nil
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

    mutating func charge(bytes: Int, to payers: [Tenant.ID]) {
        for id in payers {
            tenants[id].bytes.take(bytes, at: now)
            tenants[id].usage.bytes += bytes
        }
    }

    func isDelayed(_ slot: UInt32) -> Bool {
        connections[slot].membership.resumeAt.map { $0 > now.monotonicMilliseconds } ?? false
    }

    mutating func resumeDelayed() {
        while tenants.deadline <= now.monotonicMilliseconds, let delay = tenants.delays.popMin() {
            if connections.contains(delay.connection) { list(delay.connection.slot) }
        }
    }

    private func payers(of frame: RawSpan, on slot: UInt32) -> [Tenant.ID] {
        var reader = JuteReader(frame)
        guard let header = try? RequestHeader(from: &reader),
            let code = OpCode(rawValue: header.type), code.isMetered,
            !connections[slot].identities.contains(.superUser)
        else { return [] }
        var payers = connections[slot].membership.tenant.map { [$0] } ?? []
        if tenants.subtrees.isEmpty { return payers }
        if code == .multi || code == .multiRead {
            for operation in (try? MultiRequest(from: &reader))?.operations ?? [] {
                let path = operation.path.bytes
                if let id = tenants.subtrees[path.raw], !payers.contains(id) { payers.append(id) }
            }
        } else if let path = try? reader.readRange(), let id = tenants.subtrees[reader.span(path)] {
            payers.append(id)
        }
        return payers
    }

    // MARK: Watches and ephemeral nodes

    func tenantPair(at path: RawSpan, on slot: UInt32) -> TenantPair {
        TenantPair(identity: connections[slot].membership.tenant, subtree: tenants.subtrees[path])
    }

    mutating func checkWatchLimit(at path: RawSpan, on slot: UInt32) throws(ZooKeeperError) {
        guard watches.modes(at: path, slot: slot).isEmpty,
            !connections[slot].identities.contains(.superUser)
        else { return }
        for id in tenantPair(at: path, on: slot).ids {
            let limit = tenants[id].tenant.watches
            guard limit > 0, watches.tenantCounts[id] >= limit else { continue }
            tenants[id].usage.refusals += 1
            throw .quotaExceeded
        }
    }

    /// Checks the tenants' ephemeral node limits, counting writes in flight. Runs on the leader
    /// before the write is prepared.
    ///
    /// - Returns: how the write changes the tenants' counts, if it succeeds.
    mutating func checkEphemeralLimit(_ body: borrowing WriteBody, for origin: Origin)
        throws(ZooKeeperError) -> TenantTable.EphemeralChange?
    {
        let (created, deleted) = Self.paths(in: body)
        var change = TenantTable.EphemeralChange()
        if !created.isEmpty, !origin.identities.contains(.superUser) {
            let owner = tenants.tenant(of: origin.identities, preparer.access)
            tree.assign(origin.session, to: owner)
            change.added = created.flatMap {
                TenantPair(identity: owner, subtree: tenants.subtrees[$0.raw]).ids
            }
        }
        for path in deleted {
            let owner = preparer.state(of: path.raw, in: tree)?.stat.owner
            guard let session = owner?.session(extendedTypes: settings.extendedTypes) else {
                continue
            }
            change.removed += tree.tenantEphemerals.tenants(at: path.raw, of: session).ids
        }
        if change.added.isEmpty, change.removed.isEmpty { return nil }
        tenants.forgetProposals(upTo: tree.lastProcessedZxid)
        var pending = tenants.proposedEphemerals
        change.add(to: &pending, times: 1)
        for id in change.added {
            let limit = tenants[id].tenant.ephemerals
            guard limit > 0, tree.tenantEphemerals.counts[id] + pending[id] > limit else {
                continue
            }
            tenants[id].usage.refusals += 1
            throw .quotaExceeded
        }
        return change
    }

    /// The paths of the ephemeral nodes that a write creates, and of all nodes that it deletes.
    private static func paths(in body: borrowing WriteBody) -> (
        created: [[UInt8]], deleted: Set<[UInt8]>
    ) {
        func isEphemeral(_ code: OpCode, _ flags: Int32) -> Bool {
            (code == .create || code == .create2)
                && CreateMode(rawValue: flags)?.isEphemeral == true
        }
        var reader = body.reader
        var (created, deleted) = ([[UInt8]](), Set<[UInt8]>())
        if body.code == .multi {
            for operation in (try? MultiRequest(from: &reader))?.operations ?? [] {
                if case .create(let code, let create) = operation, isEphemeral(code, create.flags) {
                    created.append(create.path.bytes)
                } else if case .delete(let request) = operation {
                    deleted.insert(request.path.bytes)
                }
            }
        } else if body.code == .delete, let request = try? VersionRecord(from: &reader) {
            deleted.insert([UInt8](copying: request.path))
        } else if body.code == .create || body.code == .create2,
            let create = try? CreateBody(body.code, from: &reader),
            isEphemeral(body.code, create.flags)
        {
            created.append([UInt8](copying: create.path))
        }
        return (created, deleted)
    }
}

extension OpCode {
    /// False for the requests that a client needs to keep, resume or close its session.
    fileprivate var isMetered: Bool {
        kind != .authentication && self != .ping && self != .closeSession && !setsWatches
    }
}

extension MultiRequest.Operation {
    fileprivate var path: Path {
        switch self {
        case .create(_, let request): request.path
        case .delete(let request), .check(let request): request.path
        case .setData(let request): request.path
        case .getData(let path, _), .getChildren(let path, _): path
        }
    }
}
