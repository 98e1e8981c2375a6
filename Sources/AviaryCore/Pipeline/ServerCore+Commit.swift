import AviaryWire
import NIOCore
import Zab

extension ServerCore {
    /// Applies what is decided, in order, and answers whoever asked for it.
    mutating func commit(upTo zxid: Zxid) {
        let round = peer.confirmedRound
        while let next = inFlight.popFirst(if: {
            $0.isDecided(committed: zxid, confirmedRound: round)
        }) {
            switch next.work {
            case .transaction(let bytes, let create2s):
                do throws(WireError) {
                    try apply(bytes.readableBytesSpan, create2s, for: next.caller)
                } catch {
                    // Nothing may be applied on top of a tree that lacks it.
                    effects.notices.append(.unreadableTransaction(next.zxid, error))
                    return
                }
            case .sync: completeSync(next)
            case .refusal(let session, let link):
                completeRefusal(of: session, for: next.caller.connection, link)
            }
        }
        releaseHeld()
    }

    private mutating func apply(_ bytes: RawSpan, _ create2s: Set<Int>, for asked: InFlight.Caller)
        throws(WireError)
    {
        var reader = JuteReader(bytes)
        let header = try TxnHeader(from: &reader)
        var record = Record(reader, create2s)
        let isObserved = observedChanges?.take() ?? false
        events.areWanted = !watches.isEmpty || isObserved
        let result: TxnResult
        let digest: TxnDigest?
        if settings.audits { try audit(bytes) }
        if header.type == .closeSession {
            // Its record may be missing.
            let entry = try LogEntry(header, restFrom: &reader)
            result = tree.apply(header, entry.txn, firing: &events)
            digest = entry.digest
        } else {
            if header.type == .multi { record.parts = try TxnParts(from: &reader) }
            result = try tree.apply(header, record.parts, from: &reader, firing: &events)
            digest = try LogEntry.readDigest(from: &reader)
        }
        if isInStep { measure(header, proposedAt: asked.arrivedAt) }
        applied(header.zxid, digest)
        if events.areWanted {
            notifyOfEvents(header.zxid, isObserved: isObserved)
        }
        var caller = asked
        if let write = forwarded.claim(header) {
            caller = InFlight.Caller(asked, write)
            record.create2s = write.create2s
        }
        answer(caller, header, result, of: record)
    }

    /// What replies take from a transaction beside its result.
    private struct Record: ~Escapable {
        /// After the header.
        let reader: JuteReader
        /// Of a multi.
        var parts: TxnParts?
        /// Which of the parts are one.
        var create2s: Set<Int>

        @_lifetime(copy reader)
        init(_ reader: JuteReader, _ create2s: Set<Int>) {
            self.reader = reader
            self.create2s = create2s
        }

        /// What most records begin with.
        var path: RawSpan {
            @_lifetime(copy self) get { Self.path(at: reader) }
        }

        /// Of a setData or reconfig.
        var data: RawSpan {
            @_lifetime(copy self) get {
                var reader = reader
                guard let record = try? SetDataRecord(from: &reader), let data = record.data else {
                    return self.reader.span(0..<0)
                }
                return data
            }
        }

        /// What a client asked for with a part.
        func code(_ index: Int, of part: TxnParts.Part) -> OpCode {
            part.type == .create && create2s.contains(index) ? .create2 : part.type
        }

        @_lifetime(copy self)
        func path(of part: TxnParts.Part) -> RawSpan {
            Self.path(at: JuteReader(reader.span(part.record)))
        }

        @_lifetime(copy source)
        private static func path(at source: JuteReader) -> RawSpan {
            var reader = source
            guard let range = try? reader.readRange() else { return source.span(0..<0) }
            return source.span(range)
        }
    }

    private mutating func notifyOfEvents(_ zxid: Zxid, isObserved: Bool) {
        var fired = WatchEvents()
        swap(&fired, &events)
        for event in fired.list {
            notify(event.type, fired.path(of: event), event.acl, zxid)
            if isObserved {
                let path = Path(repairing: fired.path(of: event))
                let isPublic =
                    preparer.access.permits(event.acl, .read, []) && mayDiscover(path, as: [])
                    && path.parent.map { tree.find($0) != nil } ?? true
                effects.notices.append(
                    .treeChanged(event.type, ByteString(path.bytes), zxid, isPublic: isPublic))
            }
        }
        if isObserved { observedChanges?.told(fired.list.count) }
        fired.removeAll()
        swap(&fired, &events)
    }

    mutating func completeSync(_ sync: InFlight) {
        guard case .sync(let path, _) = sync.work else { return }
        complete(sync.caller) { core, reply, slot in
            core.writeReply(
                sync.caller.xid, core.tree.lastProcessedZxid, to: &reply, slot,
                arrivedAt: sync.caller.arrivedAt, byteCount: JuteFields.byteCount(of: path?.bytes)
            ) { $0.write(path?.bytes) }
        }
    }

    /// A transaction is in the tree. What its digest says has to be true there.
    ///
    /// Source: DataTree.compareDigest and logZxidDigest, ZooKeeper 3.9.5.
    private mutating func applied(_ zxid: Zxid, _ digest: TxnDigest?) {
        preparer.outstanding.forget(upTo: zxid)
        if let digest, digest.treeDigest != tree.digest, zxid > foreignUntil {
            statistics.digestMismatches += 1
            if mismatchNotices.admits(at: now.monotonicMilliseconds) {
                effects.notices.append(.digestMismatch(zxid))
            }
            drive(.digestMismatch)
        }
        guard zxid.rawValue % Self.digestInterval == 0 else { return }
        if digests.count >= Self.digestsKept { digests.removeFirst() }
        digests.append((zxid, tree.digest))
    }

    private mutating func measure(_ header: TxnHeader, proposedAt: Int64) {
        statistics.quorum.propagation.add(ageOf: header, at: now)
        guard isMember else { return }
        if isLeading {
            statistics.commits += 1
            statistics.quorum.quorumAcknowledgement.add(now.monotonicMilliseconds - proposedAt)
        } else {
            statistics.quorum.commitsReceived += 1
            statistics.quorum.commit.add(ageOf: header, at: now)
        }
    }

    private static let digestInterval: Int64 = 128
    private static let digestsKept = 1024

    // MARK: Watch events

    /// Puts an event into the outbox of each connection that watches and may read the node.
    private mutating func notify(
        _ type: WatchEventType, _ path: RawSpan, _ acl: [ACL], _ zxid: Zxid
    ) {
        watches.fire(type, at: path, into: &firedSlots)
        if firedSlots.isEmpty { return }
        statistics.countWatches(firedSlots.count, of: type)
        var frame = ByteBuffer()
        Self.writeNotification(type, path, zxid, to: &frame)
        let isOpen = acl == ACL.openToAll
        for slot in firedSlots {
            guard isOpen || preparer.access.permits(acl, .read, connections[slot].identities) else {
                continue
            }
            if connections[slot].outbox.readableBytes == 0 {
                // All who watch and have nothing else to hear share one frame.
                connections[slot].outbox = frame
            } else {
                connections[slot].outbox.writeImmutableBuffer(frame)
            }
            connections[slot].statistics.sent += 1
            statistics.packetsSent += 1
            statistics.watchBytes += frame.readableBytes
            limitOutbox(of: slot)
            list(slot)
        }
        firedSlots.removeAllForReuse()
    }

    static func writeNotification(
        _ type: WatchEventType, _ path: RawSpan, _ zxid: Zxid, to buffer: inout ByteBuffer
    ) {
        let syncConnected: Int32 = 3
        let start = buffer.beginReply(ReplyHeader(xid: SpecialXid.notification, zxid: zxid))
        buffer.writeInteger(type.rawValue)
        buffer.writeInteger(syncConnected)
        buffer.writeJute(path)
        buffer.endFrame(start)
    }

    /// A client that does not read what it is sent loses its connection, not our memory.
    private mutating func limitOutbox(of slot: UInt32) {
        if connections[slot].outbox.readableBytes > settings.maximumOutboxBytes {
            connections[slot].outbox.clear()
            close(slot, .unreadReplies(limit: settings.maximumOutboxBytes))
        }
    }

    // MARK: Replies

    private mutating func answer(
        _ caller: InFlight.Caller, _ header: TxnHeader, _ result: TxnResult,
        of record: borrowing Record
    ) {
        switch header.type {
        case .createSession:
            complete(caller) { _, _, _ in }
        case .closeSession:
            complete(caller) { core, reply, slot in
                core.writeReply(
                    caller.xid, header.zxid, to: &reply, slot, arrivedAt: caller.arrivedAt)
            }
            sessionEnded(header.session)
        case .error
        where result == .one(.failed(ZooKeeperError.sessionMoved.rawValue))
            || caller.request == .createSession:
            // Its client is at another server, or never got a session: there is nothing to say.
            // Source: FinalRequestProcessor.processRequest, ZooKeeper 3.9.5.
            if let id = caller.connection, connections.contains(id) {
                close(id.slot, .movedOn)
            }
        default:
            complete(caller) { core, reply, slot in
                core.writeResult(caller, header.zxid, result, of: record, to: &reply, slot)
            }
        }
    }

    /// Lets `body` write the reply of a request whose turn it is, and then answers what waited
    /// behind it.
    private mutating func complete(
        _ caller: InFlight.Caller, body: (inout ServerCore, inout ByteBuffer, UInt32) -> Void
    ) {
        guard let id = caller.connection, connections.contains(id),
            connections[id.slot].phase != .closing
        else { return }
        let slot = id.slot
        statistics.updateLatency.add(now.monotonicMilliseconds - caller.arrivedAt)
        var reply = ByteBuffer()
        swap(&reply, &connections[slot].outbox)
        if caller.request == .createSession {
            sessionCreated(on: slot, reply: &reply)
        } else {
            statistics.waitingConnections.add(Int64(throttle.waitingConnectionCount))
            statistics.waitingRequests.add(Int64(connections[slot].waiting.count))
            guard case .inFlight? = throttle.popWaiting(on: &connections[slot]) else {
                preconditionFailure("a connection waits for each of its writes in order")
            }
            body(&self, &reply, slot)
            answerWaiting(on: slot, reply: &reply)
        }
        swap(&reply, &connections[slot].outbox)
        limitOutbox(of: slot)
        list(slot)
    }

    private mutating func answerWaiting(on slot: UInt32, reply: inout ByteBuffer) {
        while let next = connections[slot].waiting.first {
            switch next {
            case .inFlight: return
            case .refusal(let xid, let error):
                writeReply(xid, tree.lastProcessedZxid, error: error, to: &reply, slot)
            case .frame(let frame, _):
                if reply.readableBytes > settings.maximumOutboxBytes {
                    close(slot, .unreadReplies(limit: settings.maximumOutboxBytes))
                    return
                }
                var reader = JuteReader(frame.raw)
                do throws(WireError) {
                    let header = try RequestHeader(from: &reader)
                    if header.type == OpCode.closeSession.rawValue {
                        localSessionClosed(header.xid, on: slot, reply: &reply)
                    } else {
                        answer(header, reader, on: slot, reply: &reply)
                    }
                } catch {
                    close(slot, .malformed(error))
                    return
                }
            }
            _ = throttle.popWaiting(on: &connections[slot])
        }
    }

    private mutating func writeResult(
        _ caller: InFlight.Caller, _ zxid: Zxid, _ result: TxnResult, of record: borrowing Record,
        to reply: inout ByteBuffer, _ slot: UInt32
    ) {
        switch result {
        case .one(.done):
            writeReply(caller.xid, zxid, to: &reply, slot, arrivedAt: caller.arrivedAt)
        case .one(.failed(let code)):
            writeReply(
                caller.xid, zxid, error: ZooKeeperError(rawValue: code) ?? .runtimeInconsistency,
                to: &reply, slot, arrivedAt: caller.arrivedAt)
        case .one(.created(let stat)):
            let hasStat = caller.request != .create
            let path = record.path
            writeReply(
                caller.xid, zxid, to: &reply, slot, arrivedAt: caller.arrivedAt,
                byteCount: JuteFields.byteCount(of: path) + (hasStat ? Stat.byteCount : 0)
            ) { fields in
                fields.write(path)
                if hasStat { stat.write(to: &fields) }
            }
        case .one(.changed(let stat)) where caller.request == .reconfig:
            let data = record.data
            writeReply(
                caller.xid, zxid, to: &reply, slot, arrivedAt: caller.arrivedAt,
                byteCount: JuteFields.byteCount(of: data) + Stat.byteCount
            ) { fields in
                fields.write(data)
                stat.write(to: &fields)
            }
        case .one(.changed(let stat)):
            writeReply(
                caller.xid, zxid, to: &reply, slot, arrivedAt: caller.arrivedAt,
                byteCount: Stat.byteCount
            ) { stat.write(to: &$0) }
        case .multi(let results):
            guard let parts = record.parts?.list else { return }
            var byteCount = MultiHeader.byteCount
            for index in parts.indices {
                byteCount += Self.byteCount(of: results[index], parts[index], index, record)
            }
            writeReply(
                caller.xid, zxid, to: &reply, slot, arrivedAt: caller.arrivedAt,
                byteCount: byteCount
            ) { fields in
                for index in parts.indices {
                    Self.write(results[index], parts[index], index, record, to: &fields)
                }
                MultiHeader.end.write(to: &fields)
            }
        }
    }

    private static func byteCount(
        of result: OperationResult, _ part: TxnParts.Part, _ index: Int,
        _ record: borrowing Record
    ) -> Int {
        switch result {
        case .failed: MultiHeader.byteCount + 4
        case .created:
            MultiHeader.byteCount + JuteFields.byteCount(of: record.path(of: part))
                + (record.code(index, of: part) == .create ? 0 : Stat.byteCount)
        case .changed: MultiHeader.byteCount + Stat.byteCount
        case .done: MultiHeader.byteCount
        }
    }

    private static func write(
        _ result: OperationResult, _ part: TxnParts.Part, _ index: Int,
        _ record: borrowing Record, to fields: inout JuteFields
    ) {
        switch result {
        case .failed(let error):
            MultiHeader(type: -1, done: false, error: error).write(to: &fields)
            fields.write(error)
        case .created(let stat):
            let form: OpCode = record.code(index, of: part) == .create ? .create : .create2
            MultiHeader(type: form.rawValue, done: false, error: 0).write(to: &fields)
            fields.write(record.path(of: part))
            if form == .create2 { stat.write(to: &fields) }
        case .changed(let stat):
            MultiHeader(type: part.type.rawValue, done: false, error: 0).write(to: &fields)
            stat.write(to: &fields)
        case .done:
            MultiHeader(type: part.type.rawValue, done: false, error: 0).write(to: &fields)
        }
    }
}
