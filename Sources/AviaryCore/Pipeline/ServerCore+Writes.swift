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
        if throttle.isTooLarge(reader.remaining) {
            statistics.largeRequestsRejected += 1
            close(slot, .largeRequests(limit: settings.largeRequestMaximumBytes))
            return
        }
        if makesLocalSessions && sessions[session]?.isLocal == true {
            let isEnsembles = localWrite(header, code, reader, on: slot, reply: &reply)
            guard isEnsembles else { return }
        }
        if isLearner {
            forwardWrite(header, code, reader, on: slot, reply: &reply)
            return
        }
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
        if code == .sync { return submitSync(header, reader, on: slot, reply: &reply) }
        if code == .closeSession {
            connections[slot].phase = .ending
            awaitTransaction(header.xid, code, reader, on: slot)
            return proposeClose(of: session, xid: header.xid, for: connection)
        }
        do throws(WireError) {
            let body = try WriteBody(
                code, reader, allowsExtensions: connections[slot].dialect.hasExtensions)
            let removalBytes = body.usesExtensions ? expectedRemovalBytes(body) : 0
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
        throttle.wait(.inFlight(cost: body.remaining + removalBytes), on: &connections[slot])
        if settings.audits { audits.note(xid, code, body, on: connections[slot], knownDigests) }
    }

    mutating func submit(_ body: borrowing WriteBody, for origin: Origin) {
        let code = body.code
        let requester = Requester(
            session: origin.session, identities: origin.identities, zxid: lastProposed.next,
            time: now.wallMilliseconds)
        let header = TxnHeader(
            session: requester.session, cxid: origin.xid, zxid: requester.zxid,
            time: requester.time,
            type: body.usesExtensions ? .multi : code)
        if body.usesExtensions { preparer.removalWork = RemovalWork() }
        var entry = entries.draft(header, bodyByteCount: body.reader.remaining)
        do throws(ZooKeeperError) {
            var change =
                tenants.isEmpty
                ? nil : try tenants.checkEphemeralLimit(body, for: requester, preparer, &tree)
            var reader = body.reader
            if code == .multi {
                if !preparer.prepareMulti(body, for: requester, in: tree, into: &entry) {
                    change = nil
                }
            } else if code == .reconfig {
                let request = try decode(ReconfigRequest.self, from: &reader)
                try preparer.prepareReconfiguration(
                    request, for: requester, isMember: isMember, peer, in: tree, into: &entry)
            } else {
                try preparer.prepare(code, &reader, for: requester, in: tree, into: &entry)
            }
            if let change { tenants.noteProposed(change, at: requester.zxid) }
            var bytes = entry.finish(TxnDigest(treeDigest: preparer.outstanding.digest))
            if settings.audits, isMember {
                audits.tag(
                    &bytes, of: body, from: origin, knownDigests, applied: tree.lastProcessedZxid)
            }
            entries.keep(bytes)
            propose(bytes, as: code, body.requestedCodes, xid: origin.xid, for: origin.connection)
        } catch {
            proposeError(error, code, for: origin)
        }
        if body.usesExtensions { turnWork += Self.workPerRemovalStep * preparer.removalWork.steps }
        if !preparer.notices.isEmpty || !preparer.overQuota.isEmpty
            || preparer.refusedGrowthCount > 0
        {
            takeNotices()
        }
    }

    private static let workPerRemovalStep = 4

    private mutating func takeNotices() {
        effects.notices += preparer.notices
        preparer.notices.removeAll()
        statistics.growthRefused += exchange(&preparer.refusedGrowthCount, with: 0)
        while let name = preparer.overQuota.popLast() {
            guard name.bytes.count <= NamespaceTraffic.maximumNameBytes else { continue }
            statistics.quotaExceeded[name, default: 0] += 1
        }
    }

    // MARK: Proposing

    /// Assigns a transaction its zxid, encodes it once, and proposes it.
    mutating func propose(
        _ txn: Txn, as code: OpCode, session: SessionID, xid: Int32, for connection: ConnectionID?
    ) {
        var type = code
        var digest: TxnDigest? = TxnDigest(treeDigest: preparer.outstanding.digest)
        if case .error = txn {
            type = .error
            digest = nil
        }
        let header = TxnHeader(
            session: session, cxid: xid, zxid: lastProposed.next, time: now.wallMilliseconds,
            type: type)
        var bytes = LogEntry(header: header, txn: txn, digest: digest).encoded
        if settings.audits, isMember, digest != nil {
            audits.tag(AuditAuthor(), from: nil, applied: tree.lastProcessedZxid)?.write(to: &bytes)
        }
        propose(bytes, as: code, xid: xid, for: connection)
    }

    /// - Parameter entry: must carry the next zxid, which this call consumes.
    private mutating func propose(
        _ entry: ByteBuffer, as code: OpCode, _ requestedCodes: [Int: OpCode]? = nil, xid: Int32,
        for connection: ConnectionID?
    ) {
        let zxid = lastProposed.next
        lastProposed = zxid
        inFlight.append(
            InFlight(
                zxid: zxid, work: .transaction(entry, requestedCodes: requestedCodes),
                caller: InFlight.Caller(
                    request: code, xid: xid, connection: connection,
                    arrivedAt: now.monotonicMilliseconds)))
        // Apache counts proposals in Leader.propose (ZooKeeper 3.9.5), which a standalone server
        // never runs.
        if isMember { statistics.proposals += 1 }
        statistics.proposalSizes.add(entry.readableBytes)
        let proposal = Proposal(zxid: zxid, bytes: entry)
        guard code != .reconfig,
            let links = peer.broadcast(
                proposal, at: Instant(milliseconds: now.monotonicMilliseconds))
        else {
            drive(.propose(proposal))
            if !isLeading { forgetUnproposed(zxid) }
            return
        }
        if !links.isEmpty { effects.peers.append(.sendToLearners(.proposal(zxid, entry), links)) }
        if log(proposal) { orderSnapshot(rollingLog: true) }
    }

    /// Discards an entry that was not proposed because the leader ran out of zxids and stepped
    /// down. Otherwise the entry would be applied along with a later leader's first transaction.
    private mutating func forgetUnproposed(_ zxid: Zxid) {
        precondition(inFlight.last?.zxid == zxid, "a leader stays if it has proposed")
        inFlight.removeLast()
        lastProposed = Zxid(zxid.rawValue - 1)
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
        if connections[slot].waiting.isEmpty {
            writeReply(xid, tree.lastProcessedZxid, error: error, to: &reply, slot)
        } else {
            throttle.wait(.refusal(xid: xid, error), on: &connections[slot])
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
        if round == 0 && inFlight.isEmpty && connections[slot].waiting.isEmpty {
            writeReply(
                header.xid, tree.lastProcessedZxid, to: &reply, slot,
                byteCount: JuteFields.byteCount(of: request.path?.bytes)
            ) { $0.write(request.path?.bytes) }
            return
        }
        throttle.wait(.inFlight(cost: request.path?.bytes.count ?? 0), on: &connections[slot])
        inFlight.append(
            InFlight(
                zxid: lastProposed, work: .sync(path: request.path, round: round),
                caller: InFlight.Caller(
                    request: .sync, xid: header.xid, connection: connections[slot].id,
                    arrivedAt: now.monotonicMilliseconds)))
        if round > 0 { drive(.confirmLeadership) }
    }
}
