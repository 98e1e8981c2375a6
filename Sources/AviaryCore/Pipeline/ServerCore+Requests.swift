import AviaryWire
import DequeModule
package import NIOCore
import Zab

extension ServerCore {
    /// Consumes the complete frames of a socket read, and leaves a trailing partial frame.
    ///
    /// Complete frames are also left if the reply batch is full or too many requests are
    /// outstanding; the outbox reports that.
    ///
    /// - Parameter hasNewInput: false if the client has sent nothing since the driver's last call,
    ///   although the driver was reading. Old frames do not renew a session.
    package mutating func receive(
        _ input: inout ByteBuffer, on id: ConnectionID, hasNewInput: Bool = true, at now: Now,
        into output: inout StepEffects
    ) {
        enter(&output, at: now)
        defer { leave(&output) }
        context.turnWork = 0
        guard connections.contains(id) else {
            input.clear()
            return
        }
        let slot = id.slot
        connections[slot].flow.isLate = connections.isHeldTooLong(slot, &context)
        connections[slot].flow.input = .consumed
        connections[slot].flow.demand = RequestThrottle.Demand()
        let before = context.statistics.packetsReceived
        var reply = ByteBuffer()
        swap(&reply, &connections[slot].flow.outbox)
        let isBlocked = connections[slot].flow.buffers.blocksRequests
        let isOverdue = !isBlocked && !connections[slot].flow.overdue.isEmpty
        if isOverdue {
            database.answerOverdue(on: slot, reply: &reply, &connections, &context)
            finishLocalClose(on: slot)
        }
        let consumed = receiveFrames(in: input.readableBytesSpan, on: slot, reply: &reply)
        swap(&reply, &connections[slot].flow.outbox)
        input.moveReaderIndex(forwardBy: consumed)
        context.statistics.bytesReceived += consumed
        context.turnWork += exchange(&connections[slot].flow.unchargedWork, with: 0)
        let hasTaken = context.statistics.packetsReceived > before
        if hasNewInput, hasTaken || connections[slot].flow.input == .pending {
            sessions.touch(connections[slot].session, at: now)
        }
        if connections[slot].flow.outbox.readableBytes > 0 { connections.list(slot, &context) }
        if connections[slot].flow.buffers.hasPieces, hasTaken || isOverdue {
            connections.queueOutbox(of: slot, &context)
            connections[slot].flow.buffers.endTurn()
        }
    }

    /// - Returns: the number of bytes consumed; all of them if the connection is closing.
    private mutating func receiveFrames(in bytes: RawSpan, on slot: UInt32, reply: inout ByteBuffer)
        -> Int
    {
        var offset = 0
        var prefetched = tree.nodeCount < LookupBatch.minimumNodes ? bytes.byteCount : 0
        do throws(WireError) {
            while let range = connections.nextFrame(in: bytes, from: offset, on: slot, &context) {
                if connections[slot].phase == .closing { return bytes.byteCount }
                let frame = bytes.extracting(range)
                let admission = admission(
                    of: frame, isLast: range.upperBound == bytes.byteCount, on: slot, reply: &reply)
                if admission == .wait { break }
                if offset >= prefetched { prefetched = prefetch(bytes, from: offset) }
                if range.count > SetWatchesCursor.sliceBytes,
                    applySliceOfSetWatches(frame, admission, on: slot, reply: &reply)
                {
                    break
                }
                context.statistics.packetsReceived += 1
                connections[slot].statistics.received += 1
                let replyStart = reply.writerIndex
                switch connections[slot].phase {
                case .established: try request(frame, admission, on: slot, reply: &reply)
                case .new: try handshake(frame, on: slot, reply: &reply)
                case .establishing, .ending, .closing, .departed, .vacant: break
                }
                let moved = range.count + reply.writerIndex - replyStart
                context.turnWork += Self.workPerFrame + moved / StepContext.bytesPerWork
                if !connections.tenants.isEmpty {
                    connections.tenants.charge(
                        requestBytes: moved, on: &connections.slots[Int(slot)], at: now)
                }
                offset = range.upperBound
            }
        } catch {
            connections.close(slot, .malformed(error), &context)
        }
        return connections[slot].phase == .closing ? bytes.byteCount : offset
    }

    /// - Returns: the offset after the requests whose nodes were prefetched.
    @inline(never)
    private func prefetch(_ bytes: RawSpan, from offset: Int) -> Int {
        let batch = LookupBatch(bytes, from: offset, hasher: tree.hasher)
        tree.prefetch(batch)
        return batch.end
    }

    private static let workPerFrame = 8
    /// The work charged for logging and applying a write, in addition to `workPerFrame`.
    private static let workPerWrite = 24

    /// Handles a request on a connection whose session is established.
    private mutating func request(
        _ frame: RawSpan, _ admission: Admission, on slot: UInt32, reply: inout ByteBuffer
    ) throws(WireError) {
        var reader = JuteReader(frame)
        let header = try RequestHeader(from: &reader)
        let code = OpCode(rawValue: header.type)
        // Negative xids, such as a ping's, are not application requests.
        if header.xid >= 0 { connections[slot].statistics.lastCxid = header.xid }
        connections[slot].statistics.lastOperation = code
        switch admission {
        case .admit, .wait: break
        case .refuse(let error): return refuse(header.xid, error, on: slot, reply: &reply)
        case .unauthenticated:
            connections[slot].writeReply(
                header.xid, .zero, error: .sessionClosedRequireAuth, to: &reply, &context)
            return connections.close(slot, .notAuthenticated, &context)
        }
        if connections[slot].dialect == .undecided {
            database.chooseDialect(code, reader, on: slot, &connections)
        }
        // On a connection without the extensions, Keeper's requests are treated as unknown.
        switch code?.kind {
        case .authentication where code == .auth:
            try authenticator.authenticate(
                header, reader, on: slot, reply: &reply, knownDigests, &connections, &context)
        case .authentication:
            try authenticator.sasl(header, reader, on: slot, reply: &reply, &connections, &context)
        case .write,
            .keeperWrite where connections[slot].dialect.hasExtensions:
            context.turnWork += Self.workPerWrite
            write(header, reader, on: slot, reply: &reply)
        case .read,
            .keeperRead where connections[slot].dialect.hasExtensions:
            if connections[slot].flow.waiting.isEmpty {
                database.answerRead(header, reader, on: slot, reply: &reply, &connections, &context)
                context.statistics.readLatency.add(0)
            } else {
                database.park(frame, code, on: slot, &connections, &context)
            }
        case .keeperWrite, .keeperRead, .ofServers, .part, nil:
            // As Apache does, send this error ahead of any pending replies, and close the
            // connection.
            connections[slot].writeReply(
                header.xid, Zxid(-1), error: .unimplemented, to: &reply, &context)
            connections.close(slot, .unknownRequest(header.type), &context)
        }
    }
}

extension OpCode {
    var setsWatches: Bool { self == .setWatches || self == .setWatches2 }
}
