import AviaryWire
import DequeModule
import HeapModule

/// Measures and limits the usage of tenants. Requests over a rate limit are delayed, and requests
/// over a count limit fail. Neither ends a session.
extension TenantTable {
    // MARK: Refusals

    /// Counts a refusal, and tells the operator about each limit once a minute.
    ///
    /// - Returns: a code that every client knows. `quotaExceeded` would end the connection's thread in
    ///   kazoo before 2.10, and Java clients before 3.7 have no exception for it.
    @inline(never)
    private mutating func refuse(
        _ id: Tenant.ID, _ limit: TenantRefusal.Limit, allowed: Int, _ context: inout StepContext
    ) -> ZooKeeperError {
        self[id].usage.refusals += 1
        let time = context.now.monotonicMilliseconds
        if self[id].notices[limit, default: NoticePace(perMinute: 1)].admits(at: time) {
            let refusal = TenantRefusal(
                tenant: self[id].tenant.name, limit: limit, allowed: allowed)
            context.effects.notices.append(.tenantRefused(refusal))
        }
        return .systemError
    }

    /// Counts a write that a quota below this top-level node has rejected.
    mutating func noteQuotaRefusal(below top: ByteString) {
        if isEmpty { return }
        for index in accounts.map(\.tenant).indices(withTop: top) {
            self[Tenant.ID(index)].usage.refusals += 1
        }
    }

    // MARK: Connections

    /// Determines a connection's tenant, and counts the connection if it is within the limit.
    ///
    /// - Returns: the tenant, if it is at its connection limit.
    @discardableResult
    mutating func join(_ connection: inout Connection, _ access: AccessControl) -> Tenant.ID? {
        if connection.tenancy.identityCount != connection.identities.count {
            release(connection.tenancy)
            connection.tenancy.isCounted = false
            connection.tenancy.identityCount = connection.identities.count
            connection.tenancy.tenant = tenant(of: connection.identities, access)
        }
        guard let id = connection.tenancy.tenant, !connection.tenancy.isCounted else {
            return nil
        }
        let isResumed = connection.tenancy.isResumed
        guard connectionUse(of: id).hasRoom(forResumed: isResumed) else { return id }
        self[id].usage.connections += 1
        if isResumed { self[id].resumedConnections += 1 }
        connection.tenancy.isCounted = true
        return nil
    }

    /// The reason to refuse a new session if its tenant is at the connection limit; otherwise nil.
    /// A connection may always resume a session, but without room its requests are rejected.
    mutating func refusal(ofNewSessionOn connection: inout Connection, _ access: AccessControl)
        -> ConnectionEnd?
    {
        // Refuse only tenants identified by certificate: a client identified only by address may
        // still authenticate as another tenant.
        guard !isEmpty, let id = join(&connection, access),
            case .identity(let identity) = self[id].tenant.scope,
            identity.scheme == X509Policy.scheme
        else { return nil }
        self[id].usage.refusals += 1
        return .tooManyOfTenant(self[id].tenant.name, limit: self[id].tenant.connections)
    }

    /// The error for a request whose tenant has too many other connections; otherwise nil.
    mutating func refusal(
        of code: OpCode?, on connection: inout Connection, _ access: AccessControl,
        _ context: inout StepContext
    ) -> ZooKeeperError? {
        guard !isEmpty, code?.isMetered == true, let id = join(&connection, access) else {
            return nil
        }
        return refuse(id, .connections, allowed: self[id].tenant.connections, &context)
    }

    // MARK: Rates

    enum Pace: Equatable {
        case proceed
        /// The request's delay begins.
        ///
        /// Kazoo drops a connection whose ping goes unanswered, however many other replies it gets.
        /// The ping may be unread behind the delayed request, so if `answersPing` is true, the
        /// server sends an unsolicited ping reply. That is safe, because clients do not match ping
        /// replies with requests.
        case delay(answersPing: Bool)
        case stillDelayed
    }

    /// Caps a delay at the session timeout divided by this number, because the client's pings queue
    /// behind the delayed request and cannot renew the session.
    private static let maximumDelaysPerTimeout: Int32 = 8

    /// Charges a connection's next request to its tenants, unless it is already charged, and
    /// decides whether the request has to wait.
    mutating func pace(
        _ frame: RawSpan, on connection: inout Connection, _ access: AccessControl, at now: Now
    ) -> Pace {
        if connection.phase == .new { return .proceed }
        join(&connection, access)
        if connection.tenancy.isDelayed(at: now) { return .stillDelayed }
        if connection.tenancy.resumeAt.take() != nil { return .proceed }
        let maximumDelay = Int64(connection.timeoutMilliseconds / Self.maximumDelaysPerTimeout)
        guard delay(frame, on: &connection, maximumMilliseconds: maximumDelay, at: now) else {
            return .proceed
        }
        let time = now.monotonicMilliseconds
        let answersPing =
            connection.phase == .established && connection.tenancy.heartbeatAt <= time
        if answersPing { connection.tenancy.heartbeatAt = time + maximumDelay / 2 }
        return .delay(answersPing: answersPing)
    }

    /// The next connection whose delay is over.
    mutating func popDelayed(at now: Now) -> ConnectionID? {
        deadline <= now.monotonicMilliseconds ? delays.popMin()?.connection : nil
    }

    /// Charges a request, and delays it by at most `maximumMilliseconds` if a rate is exceeded.
    ///
    /// - Returns: whether it is delayed.
    private mutating func delay(
        _ frame: RawSpan, on connection: inout Connection, maximumMilliseconds: Int64, at now: Now
    ) -> Bool {
        let time = now.monotonicMilliseconds
        var resumeAt = time
        connection.tenancy.payers = payers(of: frame, on: connection)
        for id in connection.tenancy.payers {
            let readyAt = max(self[id].requests.readyAt, self[id].bytes.readyAt)
            if readyAt > time { self[id].usage.delayedRequests += 1 }
            resumeAt = max(resumeAt, readyAt)
            self[id].requests.take(1, at: now)
            self[id].usage.requests += 1
        }
        resumeAt = min(resumeAt, time + maximumMilliseconds)
        if resumeAt == time { return false }
        connection.tenancy.resumeAt = resumeAt
        delays.insert(Delay(resumeAt: resumeAt, connection: connection.id))
        return true
    }

    /// Charges a request that was just processed. If it is a write, its reply is charged later.
    mutating func charge(requestBytes bytes: Int, on connection: inout Connection, at now: Now) {
        let payers = connection.tenancy.payers
        charge(bytes, to: payers, at: now)
        let writes = connection.flow.waiting.count - connection.flow.parkedCount
        if writes > connection.tenancy.writePayers.count {
            connection.tenancy.writePayers.append(payers)
        }
    }

    /// Charges the reply to a connection's oldest write.
    mutating func charge(replyBytes: Int, on connection: inout Connection, at now: Now) {
        charge(replyBytes, to: connection.tenancy.writePayers.popFirst() ?? [], at: now)
    }

    mutating func charge(_ bytes: Int, to payers: [Tenant.ID], at now: Now) {
        for id in payers {
            self[id].bytes.take(bytes, at: now)
            self[id].usage.bytes += bytes
        }
    }

    /// The tenants that pay for a request and its reply.
    func payers(of frame: RawSpan, on connection: borrowing Connection) -> [Tenant.ID] {
        var reader = JuteReader(frame)
        guard connection.phase != .new, let header = try? RequestHeader(from: &reader),
            let code = OpCode(rawValue: header.type), code.isMetered,
            !connection.identities.contains(.superUser)
        else { return [] }
        var payers = connection.tenancy.tenant.map { [$0] } ?? []
        if subtrees.isEmpty { return payers }
        if code == .multi || code == .multiRead {
            for operation in (try? OperationOutline.all(in: code, reader)) ?? [] {
                guard let id = subtrees[reader.span(operation.path)] else { continue }
                if !payers.contains(id) { payers.append(id) }
            }
        } else if let path = try? reader.readRange(), let id = subtrees[reader.span(path)] {
            payers.append(id)
        }
        return payers
    }

    // MARK: Watches and ephemeral nodes

    func pair(at path: RawSpan, _ tenancy: Tenancy) -> TenantPair {
        tenancy.pair(subtree: subtrees[path])
    }

    mutating func checkWatchLimit(
        at path: RawSpan, on connection: borrowing Connection, _ watches: borrowing WatchTable,
        _ context: inout StepContext
    ) throws(ZooKeeperError) {
        guard watchRecountPosition == nil,
            watches.modes(at: path, slot: connection.id.slot).isEmpty,
            !connection.identities.contains(.superUser)
        else { return }
        for id in pair(at: path, connection.tenancy).ids {
            let use = watchUse(of: id, watches.tenantCounts)
            if use.hasRoom(forResumed: connection.tenancy.isResumed) { continue }
            throw refuse(id, .watches, allowed: use.limit, &context)
        }
    }

    /// Checks the tenants' ephemeral node limits, counting writes in flight. Runs on the leader
    /// before the write is prepared.
    ///
    /// - Returns: how the write changes the tenants' counts, if it succeeds.
    mutating func checkEphemeralLimit(
        _ body: borrowing WriteBody, for requester: Requester, _ preparer: borrowing WritePreparer,
        _ tree: inout DataTree, _ context: inout StepContext
    )
        throws(ZooKeeperError) -> EphemeralChange?
    {
        let (created, deleted) = Self.paths(in: body, preparer, tree)
        var change = EphemeralChange()
        if !created.isEmpty, !requester.identities.contains(.superUser) {
            let owner = tenant(of: requester.identities, preparer.access)
            tree.assign(requester.session, to: owner)
            change.added = created.flatMap {
                TenantPair(identity: owner, subtree: subtrees[$0.raw]).ids
            }
        }
        for path in deleted {
            let owner = preparer.state(of: path.raw, in: tree)?.stat.owner
            guard let session = owner?.session(extendedTypes: tree.extendedTypes) else {
                continue
            }
            change.removed += tree.tenantEphemerals.tenants(at: path.raw, of: session).ids
        }
        if change.added.isEmpty, change.removed.isEmpty { return nil }
        forgetProposals(upTo: tree.lastProcessedZxid)
        var pending = proposedEphemerals
        change.add(to: &pending, times: 1)
        for id in change.added {
            let limit = self[id].tenant.ephemerals
            guard limit > 0, tree.tenantEphemerals.counts[id] + pending[id] > limit else {
                continue
            }
            throw refuse(id, .ephemerals, allowed: limit, &context)
        }
        return change
    }

    /// The paths of the ephemeral nodes that a write may create, and of the nodes that it is
    /// certain to delete. Nodes deleted by Keeper's conditional removals are not included; they
    /// count against the limit until the removal is applied.
    private static func paths(
        in body: borrowing WriteBody, _ preparer: borrowing WritePreparer,
        _ tree: borrowing DataTree
    ) -> (created: [[UInt8]], deleted: Set<[UInt8]>) {
        var (created, deleted) = ([[UInt8]](), Set<[UInt8]>())
        if body.code == .setData { return (created, deleted) }
        var hasRemoved = false
        for operation in (try? OperationOutline.all(in: body.code, body.reader)) ?? [] {
            let path = body.reader.span(operation.path)
            switch operation.code {
            case .delete:
                deleted.insert([UInt8](copying: path))
                hasRemoved = true
            case .tryRemove, .removeRecursive: hasRemoved = true
            case .createIfNotExists where !hasRemoved:
                if preparer.state(of: path, in: tree) == nil { fallthrough }
            default: if operation.createsEphemeral { created.append([UInt8](copying: path)) }
            }
        }
        return (created, deleted)
    }
}

extension OpCode {
    /// Whether tenant limits apply to the request. False for the requests that a client needs to
    /// keep, resume or close its session.
    fileprivate var isMetered: Bool {
        kind != .authentication && self != .ping && self != .closeSession && !setsWatches
    }
}
