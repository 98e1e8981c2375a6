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
        turnWork = 0
        guard connections.contains(id) else {
            input.clear()
            return
        }
        let slot = id.slot
        connections[slot].isLate = isHeldTooLong(slot)
        connections[slot].input = .consumed
        connections[slot].demand = RequestThrottle.Demand()
        let before = statistics.packetsReceived
        var reply = ByteBuffer()
        swap(&reply, &connections[slot].outbox)
        let isBlocked = connections[slot].buffers.blocksRequests
        let isOverdue = !isBlocked && !connections[slot].overdue.isEmpty
        if isOverdue { answerOverdue(on: slot, reply: &reply) }
        let consumed = receiveFrames(in: input.readableBytesSpan, on: slot, reply: &reply)
        swap(&reply, &connections[slot].outbox)
        input.moveReaderIndex(forwardBy: consumed)
        statistics.bytesReceived += consumed
        turnWork += exchange(&connections[slot].unchargedWork, with: 0)
        let hasTaken = statistics.packetsReceived > before
        if hasNewInput, hasTaken || connections[slot].input == .pending {
            sessions.touch(connections[slot].session, at: now)
        }
        if connections[slot].outbox.readableBytes > 0 { list(slot) }
        if connections[slot].buffers.hasPieces, hasTaken || isOverdue {
            queueOutbox(of: slot)
            connections[slot].buffers.endTurn()
        }
    }

    /// - Returns: the number of bytes consumed; all of them if the connection is closing.
    private mutating func receiveFrames(in bytes: RawSpan, on slot: UInt32, reply: inout ByteBuffer)
        -> Int
    {
        var offset = 0
        var prefetched = tree.nodeCount < LookupBatch.minimumNodes ? bytes.byteCount : 0
        do throws(WireError) {
            while let range = nextFrame(in: bytes, from: offset, on: slot) {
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
                statistics.packetsReceived += 1
                connections[slot].statistics.received += 1
                let replyStart = reply.writerIndex
                switch connections[slot].phase {
                case .established: try request(frame, admission, on: slot, reply: &reply)
                case .new: try handshake(frame, on: slot, reply: &reply)
                case .establishing, .ending, .closing, .departed, .vacant: break
                }
                let moved = range.count + reply.writerIndex - replyStart
                turnWork += Self.workPerFrame + moved / Self.bytesPerWork
                if !tenants.isEmpty {
                    tenants.charge(requestBytes: moved, on: &connections[slot], at: now)
                }
                offset = range.upperBound
            }
        } catch {
            close(slot, .malformed(error))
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
    static let bytesPerWork = 256

    /// The range of the next frame; nil if the frame is incomplete, or its length caused the
    /// connection to be closed.
    private mutating func nextFrame(in bytes: RawSpan, from offset: Int, on slot: UInt32) -> Range<
        Int
    >? {
        do throws(WireError) {
            return try frames.nextFrame(in: bytes, from: offset)
        } catch {
            return nextLongFrame(in: bytes, from: offset, on: slot)
        }
    }

    /// Handles a frame above `jute.maxbuffer`, which only some requests may be.
    private mutating func nextLongFrame(in bytes: RawSpan, from offset: Int, on slot: UInt32)
        -> Range<Int>?
    {
        let rest = bytes.extracting(droppingFirst: offset)
        let isFirst = connections[slot].phase == .new
        let isKeeperClient = connections[slot].dialect == .keeper
        var reader = JuteReader(rest)
        do throws(WireError) {
            let length = try reader.readInt()
            var end = ConnectionEnd.length(length, isFirst: isFirst, limit: frames.maximumLength)
            if !isFirst, length > 0, isKeeperClient || length <= settings.maximumSetWatchesBytes {
                if rest.byteCount < Self.startOfBody { return nil }
                let code = OpCode(rawValue: try RequestHeader(from: &reader).type)
                let limit = requestLimitBytes(code, on: slot)
                if length <= limit {
                    return try FrameDecoder(maximumLength: limit).nextFrame(in: bytes, from: offset)
                }
                if code == .multiRead, isKeeperClient { end = .longMultiRead(length, limit: limit) }
            }
            close(slot, end)
        } catch {
            close(slot, .malformed(error))
        }
        return nil
    }

    /// The size limit of a request. Two kinds may exceed `jute.maxbuffer`, because they write
    /// nothing, and their clients would retry them forever:
    ///
    /// - ZooKeeper's C library re-registers all its watches in one setWatches. Deviation: Apache
    ///   refuses it (ZOOKEEPER-706).
    /// - ClickHouse sends a list of reads of any length as one multiRead, if that is announced.
    private func requestLimitBytes(_ code: OpCode?, on slot: UInt32) -> Int {
        if code?.setsWatches == true { return settings.maximumSetWatchesBytes }
        let isBatch = code == .multiRead && connections[slot].dialect == .keeper
        return max(frames.maximumLength, isBatch ? buffers.budget.replyBytes : 0)
    }

    /// The offset after the frame length and the request header.
    private static let startOfBody = 12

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
            writeReply(header.xid, .zero, error: .sessionClosedRequireAuth, to: &reply, slot)
            return close(slot, .notAuthenticated)
        }
        if connections[slot].dialect == .undecided { chooseDialect(code, reader, on: slot) }
        // On a connection without the extensions, Keeper's requests are treated as unknown.
        switch code?.kind {
        case .authentication where code == .auth:
            try authenticate(header, reader, on: slot, reply: &reply)
        case .authentication:
            try sasl(header, reader, on: slot, reply: &reply)
        case .write,
            .keeperWrite where connections[slot].dialect.hasExtensions:
            turnWork += Self.workPerWrite
            write(header, reader, on: slot, reply: &reply)
        case .read,
            .keeperRead where connections[slot].dialect.hasExtensions:
            if connections[slot].waiting.isEmpty {
                answer(header, reader, on: slot, reply: &reply)
                statistics.readLatency.add(0)
            } else {
                park(frame, code, on: slot)
            }
        case .keeperWrite, .keeperRead, .ofServers, .part, nil:
            // As Apache does, send this error ahead of any pending replies, and close the
            // connection.
            writeReply(header.xid, Zxid(-1), error: .unimplemented, to: &reply, slot)
            close(slot, .unknownRequest(header.type))
        }
    }

    private mutating func authenticate(
        _ header: RequestHeader, _ reader: consuming JuteReader, on slot: UInt32,
        reply: inout ByteBuffer
    ) throws(WireError) {
        var reader = reader
        let packet = try AuthPacket(from: &reader)
        let identities = packet.scheme.flatMap { scheme in
            authentication.identities(
                scheme: scheme, auth: packet.auth, remote: connections[slot].remote,
                own: connections[slot].identities)
        }
        if packet.scheme == "ensemble", authentication.ensembleNames != nil {
            statistics.ensembleNames.count(packet.auth, isRight: identities != nil)
        }
        let (scheme, remote) = (packet.scheme ?? "", connections[slot].remote)
        // If the login is throttled, close without a reply: clients do not retry after an
        // authentication error.
        guard admit(identities, scheme: scheme, from: remote) else {
            return close(slot, .authenticationFailed(scheme: scheme))
        }
        var answer = ReplyHeader(xid: header.xid, zxid: .zero)
        if identities.map({ add($0, to: slot) }) != true {
            answer.error = ZooKeeperError.authFailed.rawValue
            if identities != nil {
                countFailure(LoginAttempt(scheme: scheme, from: remote))
            }
            close(slot, .authenticationFailed(scheme: scheme))
            // With no reply the client tries the next server, which may be in the right ensemble.
            if packet.scheme == "ensemble", authentication.ensembleNames != nil { return }
        }
        reply.writeReply(answer)
    }

    // MARK: Replies

    /// Writes one reply frame and counts it.
    ///
    /// - Parameter byteCount: the number of bytes that `body` writes.
    @inline(__always)
    mutating func writeReply(
        _ xid: Int32, _ zxid: Zxid, error: ZooKeeperError? = nil, to reply: inout ByteBuffer,
        _ slot: UInt32, arrivedAt: Int64? = nil, byteCount: Int = 0,
        body: (inout JuteFields) -> Void = { _ in }
    ) {
        let header = ReplyHeader(xid: xid, zxid: zxid, error: error?.rawValue ?? 0)
        let start = reply.writerIndex
        reply.writeReply(header, byteCount: byteCount, body: body)
        countReply(zxid, bytes: reply.writerIndex - start, on: slot, arrivedAt: arrivedAt)
    }

    mutating func countReply(_ zxid: Zxid, bytes: Int, on slot: UInt32, arrivedAt: Int64?) {
        let latency = now.monotonicMilliseconds - (arrivedAt ?? now.monotonicMilliseconds)
        statistics.packetsSent += 1
        statistics.latency.add(latency)
        statistics.responseSizes.add(bytes)
        connections[slot].statistics.sent += 1
        connections[slot].statistics.lastZxid = zxid
        connections[slot].statistics.lastResponseAt = now.monotonicMilliseconds
        connections[slot].statistics.latency.add(latency)
    }
}

extension OpCode {
    var setsWatches: Bool { self == .setWatches || self == .setWatches2 }
}
