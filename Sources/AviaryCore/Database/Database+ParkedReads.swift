import AviaryWire
import DequeModule
import NIOCore

/// Answers the reads that have waited for an earlier write of their connection.
extension Database {
    /// Large replies, keyed by request; the xid is omitted from both. Valid while the tree is
    /// unchanged.
    private typealias SharedReplies = [ArraySlice<UInt8>: ByteBuffer]

    /// The limit on a connection's multiReads and listings with data that wait behind a write. Such
    /// a request can be small but have a huge reply.
    private static let maximumParkedMultiReads = 8

    mutating func park(
        _ frame: RawSpan, _ code: OpCode?, on slot: UInt32, _ connections: inout ConnectionTable,
        _ context: inout StepContext
    ) {
        var expected = tree.expectedReplyBytes(frame, of: connections[slot].session)
        if code == .multiRead || code == .listWithStatAndData {
            expected = max(
                expected, context.settings.maximumWaitingBytes / Self.maximumParkedMultiReads)
        }
        connections.wait(
            .frame(
                [UInt8](copying: frame), expected: expected,
                since: context.now.monotonicMilliseconds), on: slot)
    }

    /// Answers the queued requests up to the connection's next write. If the client is slow to read
    /// its replies, the requests are deferred, unless a write is queued behind them: a deferred
    /// read could wrongly observe that later write.
    mutating func answerWaiting(
        on slot: UInt32, reply: inout ByteBuffer, _ connections: inout ConnectionTable,
        _ context: inout StepContext
    ) {
        let mayDefer = connections[slot].flow.parkedCount == connections[slot].flow.waiting.count
        let workBefore = context.turnWork
        var shared = SharedReplies()
        while let next = connections[slot].flow.waiting.first, connections[slot].phase != .closing {
            if case .inFlight = next { break }
            _ = connections.popWaiting(on: slot)
            let backlog = reply.readableBytes + connections[slot].flow.buffers.usage.output
            if backlog < context.settings.maximumReplyBatchBytes,
                connections[slot].flow.overdue.isEmpty
            {
                answer(parked: next, on: slot, reply: &reply, &connections, &context)
            } else if mayDefer {
                connections[slot].flow.overdue.append(next)
                connections.buffers.change(
                    &connections.slots[Int(slot)].flow.buffers, at: context.now
                ) {
                    $0.queued += next.cost
                }
            } else {
                answer(
                    parked: next, sharing: &shared, on: slot, reply: &reply, &connections, &context)
            }
        }
        connections[slot].flow.unchargedWork += context.turnWork - workBefore
        context.turnWork = workBefore
    }

    /// Answers one batch of the deferred requests.
    mutating func answerOverdue(
        on slot: UInt32, reply: inout ByteBuffer, _ connections: inout ConnectionTable,
        _ context: inout StepContext
    ) {
        while reply.readableBytes < context.settings.maximumReplyBatchBytes,
            connections[slot].phase != .closing,
            let next = connections[slot].flow.overdue.popFirst()
        {
            connections.buffers.change(&connections.slots[Int(slot)].flow.buffers, at: context.now)
            {
                $0.queued -= next.cost
            }
            answer(parked: next, on: slot, reply: &reply, &connections, &context)
        }
        if connections[slot].flow.overdue.isEmpty { connections[slot].flow.overdue = [] }
    }

    /// Answers a queued read, sharing one copy of a large reply among identical reads. Reads are
    /// admitted based on a node's size at that time, so if the node has grown since, separate
    /// copies could take far more memory than expected.
    private mutating func answer(
        parked: ConnectionFlow.Waiting, sharing shared: inout SharedReplies, on slot: UInt32,
        reply: inout ByteBuffer, _ connections: inout ConnectionTable, _ context: inout StepContext
    ) {
        guard case .frame(let frame, _, _) = parked else {
            return answer(parked: parked, on: slot, reply: &reply, &connections, &context)
        }
        let (xid, request) = (frame.prefix(4), frame.dropFirst(4))
        var reader = JuteReader(frame.raw)
        let code = (try? RequestHeader(from: &reader)).flatMap { OpCode(rawValue: $0.type) }
        // After a removeWatches, a repeated read must run again to set its watch.
        if code == .removeWatches { shared = [:] }
        if let rest = shared[request] {
            reply.writeInteger(Int32(xid.count + rest.readableBytes))
            reply.writeBytes(xid)
            connections.slots[Int(slot)].flow.buffers.append(
                exchange(&reply, with: ByteBuffer()), &connections.buffers, at: context.now)
            connections.slots[Int(slot)].flow.buffers.append(
                rest, isRepeat: true, &connections.buffers, at: context.now)
            let byteCount = Self.lengthAndXidBytes + rest.readableBytes
            connections[slot].countReply(tree.lastProcessedZxid, bytes: byteCount, &context)
            return charge(replyBytes: byteCount, for: frame.raw, on: slot, &connections, &context)
        }
        let start = reply.writerIndex + Self.lengthAndXidBytes
        answer(parked: parked, on: slot, reply: &reply, &connections, &context)
        guard reply.readableBytes >= context.settings.outboxPieceBytes else { return }
        let length = reply.writerIndex - start
        if length >= context.settings.outboxPieceBytes, code?.setsWatches == false {
            shared[request] = reply.getSlice(at: start, length: length)
        }
        connections.slots[Int(slot)].flow.buffers.append(
            exchange(&reply, with: ByteBuffer()), &connections.buffers, at: context.now)
        connections.enforceCeiling(&context)
    }

    private static let lengthAndXidBytes = 8

    private mutating func answer(
        parked: ConnectionFlow.Waiting, on slot: UInt32, reply: inout ByteBuffer,
        _ connections: inout ConnectionTable, _ context: inout StepContext
    ) {
        switch parked {
        case .inFlight: preconditionFailure("a write is answered when it is committed")
        case .refusal(let xid, let error):
            connections[slot].writeReply(
                xid, tree.lastProcessedZxid, error: error, to: &reply, &context)
        case .frame(let frame, _, let since):
            var reader = JuteReader(frame.raw)
            let (start, workBefore) = (reply.writerIndex, context.turnWork)
            do throws(WireError) {
                let header = try RequestHeader(from: &reader)
                if header.type == OpCode.closeSession.rawValue {
                    context.statistics.operations.add(.closeSession)
                    connections[slot].writeReply(
                        header.xid, tree.lastProcessedZxid, to: &reply, &context)
                    connections.close(slot, .sessionOver, &context)
                } else {
                    answerRead(
                        header, reader, on: slot, reply: &reply, &connections, &context)
                }
            } catch {
                connections.close(slot, .malformed(error), &context)
            }
            let replyBytes = reply.writerIndex - start
            charge(replyBytes: replyBytes, for: frame.raw, on: slot, &connections, &context)
            // At least one unit, so that small replies and errors are sampled too.
            let work = max(1, context.turnWork - workBefore)
            if context.load.sampler.selects(work: work) {
                connections[slot].sample(
                    .reply, frame.raw, work: work, reply: &reply, from: start, &context)
            }
            let waited = context.now.monotonicMilliseconds - since
            if waited >= context.load.slow.thresholdMilliseconds {
                connections[slot].noteSlow(
                    frame.raw, Waits().adding(waited, for: .earlierRequests),
                    replyBytes: replyBytes, &context)
            }
        }
    }

    private mutating func charge(
        replyBytes: Int, for frame: RawSpan, on slot: UInt32, _ connections: inout ConnectionTable,
        _ context: inout StepContext
    ) {
        context.turnWork += replyBytes / StepContext.bytesPerWork
        if connections.tenants.isEmpty { return }
        connections.tenants.charge(
            replyBytes, to: connections.tenants.payers(of: frame, on: connections[slot]),
            at: context.now)
    }
}
