import AviaryWire
import NIOCore
import Zab

extension ServerCore {
    /// Validates a write against the outstanding changes, proposes it, and replies when it is
    /// committed. A rejected write is proposed too, as an error transaction.
    ///
    /// Source: PrepRequestProcessor.pRequest, ZooKeeper 3.9.5. Unlike in Apache, a record is
    /// decoded before a zxid is assigned.
    mutating func write(
        _ header: RequestHeader, _ reader: consuming JuteReader, on slot: UInt32,
        reply: inout ByteBuffer
    ) {
        guard let code = OpCode(rawValue: header.type) else { return }
        let session = connections[slot].session
        let connection = connections[slot].id
        let reader = reader

        let largeRequestLimit = settings.largeRequestMaximumBytes
        if connections.throttle.isTooLarge(reader.remaining, limit: largeRequestLimit) {
            context.statistics.largeRequestsRejected += 1
            connections.close(slot, .largeRequests(limit: largeRequestLimit), &context)
            return
        }

        // No other member knows a local session, so this one closes, refuses or upgrades it.
        if makesLocalSessions && sessions[session]?.isLocal == true {
            let isEnsembles = localWrite(header, code, reader, on: slot, reply: &reply)
            guard isEnsembles else { return }
        }

        // Only the leader knows the outstanding changes, and which connection owns a session.
        if isLearner {
            forwardWrite(header, code, reader, on: slot, reply: &reply)
            return
        }

        // A write from a session's earlier connection must not run after those from its current one.
        guard let state = sessions[session], !state.isClosing else {
            refuse(header.xid, .sessionExpired, on: slot, reply: &reply)
            return
        }
        let origin = Origin(
            session: session, identities: connections[slot].identities, xid: header.xid,
            connection: connection)
        if state.owner != .connection(connection) {
            awaitTransaction(header.xid, code, reader, on: slot)
            proposeError(.sessionMoved, code, for: origin)
            return
        }

        // These two have no operation on the tree to validate.
        if code == .sync { return submitSync(header, reader, on: slot, reply: &reply) }
        if code == .closeSession {
            connections[slot].phase = .ending
            awaitTransaction(header.xid, code, reader, on: slot)
            return proposeClose(of: session, xid: header.xid, for: connection)
        }

        do throws(WireError) {
            let body = try WriteBody(
                code, reader, allowsExtensions: connections[slot].dialect.hasExtensions)
            let removalBytes = body.usesExtensions ? tree.expectedRemovalBytes(body, settings) : 0
            awaitTransaction(header.xid, code, reader, removalBytes: removalBytes, on: slot)
            submit(body, for: origin)
        } catch {
            // Apache detects a malformed multi or an unexpected null only after assigning a zxid,
            // so those errors consume a zxid here too.
            guard code == .multi || error == .unexpectedNull else {
                return refuse(header.xid, .marshallingError, on: slot, reply: &reply)
            }
            awaitTransaction(header.xid, code, reader, on: slot)
            proposeError(.marshallingError, code, for: origin)
        }
    }

    /// Queues a request on its connection just before it is proposed or forwarded. The request is
    /// answered when its transaction is committed.
    mutating func awaitTransaction(
        _ xid: Int32, _ code: OpCode, _ body: JuteReader, removalBytes: Int = 0, on slot: UInt32
    ) {
        awaitLeader(body, cost: body.remaining + removalBytes, on: slot)
        if settings.audits { audits.note(xid, code, body, on: connections[slot], knownDigests) }
    }

    /// - Parameter request: a reader of the whole frame, at any position.
    @inline(__always)
    mutating func awaitLeader(_ request: JuteReader, cost: Int, on slot: UInt32) {
        connections.wait(.inFlight(cost: cost), on: slot)
        if isMember {
            connections[slot].flow.submitted.append(
                request.span(0..<request.position + request.remaining))
        }
    }

    mutating func submit(_ body: borrowing WriteBody, for origin: Origin) {
        let code = body.code
        if code == .reconfig { endRun() }
        do throws(ZooKeeperError) {
            try pipeline.prepare(
                body, for: origin, isMember: isMember, &peer, in: &database.tree,
                &connections.tenants, &context)
            if settings.audits, isMember {
                let applied = tree.lastProcessedZxid
                let tag = audits.tag(of: body, from: origin, knownDigests, applied: applied)
                pipeline.openRun.writeTrailer { tag?.write(to: &$0) }
            }
            proposeDraft(as: code, body.requestedCodes, xid: origin.xid, for: origin.connection)
        } catch {
            proposeError(error, code, for: origin)
        }
        if pipeline.preparer.inheritedByteCount > 0 { chargeInheritedACLs(to: origin) }
    }

    /// A small create can inherit a large ACL, which must count against the window of its sender.
    private mutating func chargeInheritedACLs(to origin: Origin) {
        let byteCount = pipeline.takeInheritedByteCount()
        if let link = origin.link {
            if isLeading {
                learnerWindows.charge(byteCount, to: link, until: pipeline.lastProposed)
            }
        } else if let connection = origin.connection, connections.contains(connection) {
            connections.chargeLastWrite(byteCount, on: connection.slot)
        }
    }

    /// Scans for reapable nodes, and proposes the next batch of deletes.
    mutating func reap() {
        // A leader that runs out of zxids steps down.
        for path in reaper.scan(database.tree, settings, at: now) where isLeading {
            guard let txn = pipeline.prepareReaping(of: path, in: database.tree, at: now) else {
                continue
            }
            propose(txn, as: .deleteContainer, session: .none, xid: 0, for: nil)
            reaper.barrier = pipeline.lastProposed
        }
    }

    // MARK: Proposing

    /// Assigns a transaction its zxid, encodes it once, and proposes it.
    mutating func propose(
        _ txn: Txn, as code: OpCode, session: SessionID, xid: Int32, for connection: ConnectionID?
    ) {
        let entry = pipeline.entry(for: txn, as: code, session: session, xid: xid, at: now)
        pipeline.openRun.begin(entry)
        if settings.audits, isMember, entry.digest != nil {
            let tag = audits.tag(AuditAuthor(), from: nil, applied: tree.lastProcessedZxid)
            pipeline.openRun.writeTrailer { tag?.write(to: &$0) }
        }
        proposeDraft(as: code, xid: xid, for: connection)
    }

    /// Adds the drafted entry to the open run. If no zxid was left for it, this server no longer leads
    /// when the call returns.
    private mutating func proposeDraft(
        as code: OpCode, _ requestedCodes: [Int: OpCode]? = nil, xid: Int32,
        for connection: ConnectionID?
    ) {
        let byteCount = pipeline.finishDraft(at: now)
        let zxid = pipeline.lastProposed
        if connection != nil {
            let caller = InFlight.Caller(
                request: code, xid: xid, connection: connection,
                arrivedAt: now.monotonicMilliseconds)
            pipeline.inFlight.append(
                InFlight.Write(zxid: zxid, caller: caller, requestedCodes: requestedCodes))
        }

        // Apache counts proposals in Leader.propose (ZooKeeper 3.9.5), which a standalone server
        // never runs.
        if isMember { context.statistics.proposals += 1 }
        context.statistics.proposalSizes.add(byteCount)
        if settings.isLarge(byteCount: byteCount) { context.statistics.largeProposals += 1 }

        let isFull = pipeline.openRun.runByteCount >= settings.maximumRunBytes
        if isFull || code == .reconfig || !peer.mayPropose(after: zxid) { endRun() }
    }

    mutating func proposeError(_ error: ZooKeeperError, _ code: OpCode, for origin: Origin) {
        propose(
            .error(error.rawValue), as: code, session: origin.session, xid: origin.xid,
            for: origin.connection)
    }

    /// Replies with an error, in request order and without a transaction.
    mutating func refuse(
        _ xid: Int32, _ error: ZooKeeperError, on slot: UInt32, reply: inout ByteBuffer
    ) {
        if connections[slot].flow.waiting.isEmpty {
            connections[slot].writeReply(
                xid, tree.lastProcessedZxid, error: error, to: &reply, &context)
        } else {
            connections.wait(.refusal(xid: xid, error), on: slot)
        }
    }

    /// A sync is answered when everything proposed before it is committed, and a quorum has confirmed this
    /// leader.
    private mutating func submitSync(
        _ header: RequestHeader, _ source: consuming JuteReader, on slot: UInt32,
        reply: inout ByteBuffer
    ) {
        var reader = source
        guard let request = try? PathRequest(from: &reader) else {
            return refuse(header.xid, .marshallingError, on: slot, reply: &reply)
        }
        let round = peer.nextSyncRound
        if round == 0 && pipeline.isEmpty && connections[slot].flow.waiting.isEmpty {
            context.statistics.operations.add(.sync)
            connections[slot].writeReply(
                header.xid, tree.lastProcessedZxid, to: &reply, &context,
                byteCount: JuteFields.byteCount(of: request.path?.bytes)
            ) { $0.write(request.path?.bytes) }
            return
        }
        awaitLeader(reader, cost: request.path?.bytes.count ?? 0, on: slot)
        let caller = InFlight.Caller(
            request: .sync, xid: header.xid, connection: connections[slot].id,
            arrivedAt: now.monotonicMilliseconds)
        pipeline.appendBarrier(.sync(path: request.path), round: round, for: caller)
        if round > 0 { drive(.confirmLeadership) }
    }
}
