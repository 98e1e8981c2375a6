import AviaryWire
import DequeModule
package import NIOCore

/// How a request whose turn has come is treated.
enum Admission: Equatable {
    case admit
    /// The request is rejected; the error is sent after the replies to earlier requests.
    case refuse(ZooKeeperError)
    /// The client has not authenticated as required, so its connection is closed.
    case unauthenticated
}

/// The calls that a driver makes for a client's socket. It follows each with `takeOutbox`.
extension ServerCore {
    /// Takes all bytes of a socket read, and gives the connection a turn. Without bytes, it
    /// continues with earlier requests.
    ///
    /// - Parameter takesTurn: false if the socket is unwritable, or other connections come first.
    package mutating func receive(
        _ bytes: inout ByteBuffer, on id: ConnectionID, takesTurn: Bool = true, at now: Now,
        into output: inout StepEffects
    ) {
        enter(&output, at: now)
        defer { leave(&output) }
        defer { bytes.moveReaderIndex(to: bytes.writerIndex) }
        context.turnWork = 0

        let slot = id.slot
        guard connections.contains(id), connections[slot].phase != .closing else { return }
        connections.active.insert(slot)

        // Frames that were read earlier do not renew a session, unless they have kept the server
        // from reading the client's pings.
        let isAlive = bytes.readableBytes > 0 || !connections[slot].flow.isReading

        // A held connection waits for a leader, so its input is only queued.
        let takesTurn = takesTurn && !connections[slot].flow.isHeld
        let hasAdvanced = takesTurn && takeTurn(with: &bytes, on: slot)
        if !takesTurn { connections.postpone(&bytes, on: slot, &context) }

        // Part of a frame renews no session either, unless the connection is waiting for the server.
        if isAlive, hasAdvanced || connections[slot].flow.pause != nil {
            connections[slot].heardAt = now.monotonicMilliseconds
            sessions.touch(connections[slot].session, at: now)
            // The client's pings are stuck behind the request that waits for memory.
            if connections[slot].flow.pause == .memory {
                let since = connections[slot].flow.pausedAt
                let zxid = tree.lastProcessedZxid
                withOutbox(of: slot) { core, reply in
                    core.connections[slot].answerPingEarly(
                        waitingSince: since, zxid, to: &reply, &core.context)
                }
            }
        }
    }

    package mutating func report(
        _ report: BacklogReport, of id: ConnectionID, at now: Now, into output: inout StepEffects
    ) {
        enter(&output, at: now)
        defer { leave(&output) }
        guard connections.contains(id) else { return }
        connections.active.insert(id.slot)
        connections.record(report, of: id.slot, &context)
    }

    /// The bytes to send to a client now, and what the driver does with the connection next. While
    /// the socket is unwritable, or they exceed `limit`, there are none, and it stays listed.
    package mutating func takeOutbox(of id: ConnectionID, limit: Int = .max, at now: Now) -> Outbox
    {
        context.now = now
        return connections.contains(id)
            ? connections.takeOutbox(of: id.slot, limit: limit, &context) : Outbox(next: .close)
    }

    /// Whether the driver has yet to take a connection's outbox.
    package func isListed(_ id: ConnectionID) -> Bool {
        connections.contains(id) && connections[id.slot].flow.isListed
    }

    /// Lends a connection's outbox to `body`, which may also change the rest of the core.
    @inline(__always)
    mutating func withOutbox<Result>(
        of slot: UInt32, _ body: (inout ServerCore, inout ByteBuffer) -> Result
    ) -> Result {
        var reply = exchange(&connections[slot].flow.outbox, with: ByteBuffer())
        defer { swap(&reply, &connections[slot].flow.outbox) }
        return body(&self, &reply)
    }

    /// - Returns: whether a frame was processed.
    private mutating func takeTurn(with bytes: inout ByteBuffer, on slot: UInt32) -> Bool {
        // Overdue requests are older than any frame in the input, so they are answered first.
        let isOverdue =
            !connections[slot].flow.overdue.isEmpty
            && !connections[slot].flow.buffers.blocksRequests
        if isOverdue {
            withOutbox(of: slot) { core, reply in
                core.database.answerOverdue(
                    on: slot, reply: &reply, &core.connections, &core.context)
            }
            finishLocalClose(on: slot)
        }

        // Usually nothing is left from an earlier read, and the frames are parsed where they are.
        let isQueued = !connections[slot].flow.input.isEmpty
        var front: ByteBuffer?
        if isQueued {
            connections.postpone(&bytes, on: slot, &context)
            connections[slot].flow.demand = ConnectionFlow.Demand()
            front = connections[slot].flow.input.bytes
        }
        let frames = front ?? bytes

        let packetsBefore = context.statistics.packetsReceived
        let isNew = connections[slot].phase == .new
        let (consumed, obstacle) = withOutbox(of: slot) { core, reply in
            core.takeFrames(in: frames.readableBytesSpan, on: slot, reply: &reply)
        }

        // Reads that were answered during a commit had no turn, so this one is charged for them.
        context.statistics.bytesReceived += consumed
        context.turnWork += exchange(&connections[slot].flow.unchargedWork, with: 0)
        let count = context.statistics.packetsReceived - packetsBefore
        connections[slot].count(requests: count, byteCount: consumed, work: context.turnWork)
        if connections[slot].phase == .closing { return true }

        // Only queued requests have waited. They must be timed before `endTurn` ends their pause.
        if isQueued, consumed > 0 {
            let taken = frames.readableBytesSpan.extracting(0..<consumed)
            connections[slot].timeAdmission(of: taken, count: count, isHandshake: isNew, &context)
        }

        // The driver reuses its buffer, so the bytes that are left must be copied to the queue.
        if isQueued || consumed < bytes.readableBytes {
            if isQueued {
                connections[slot].flow.input.removeFirst(consumed)
            } else {
                bytes.moveReaderIndex(forwardBy: consumed)
            }
            connections[slot].flow.input.append(&bytes)
            connections.endTurn(of: slot, at: obstacle, hasAdvanced: consumed > 0, &context)
        }

        // Behind a backlog, this turn's replies must go out before the next turn adds more.
        if connections[slot].flow.buffers.hasPieces, consumed > 0 || isOverdue {
            connections.queueOutbox(of: slot, &context)
            connections[slot].flow.buffers.endTurn()
        }
        return consumed > 0
    }

    /// - Returns: the number of bytes consumed, and what the next complete frame has to wait for.
    private mutating func takeFrames(in bytes: RawSpan, on slot: UInt32, reply: inout ByteBuffer)
        -> (Int, ConnectionFlow.Pause?)
    {
        var offset = 0
        // A small tree gains nothing from prefetching, so all its requests count as prefetched.
        var prefetched = tree.nodeCount < LookupBatch.minimumNodes ? bytes.byteCount : 0

        // Most servers refuse no request, and so need not parse each header twice.
        let hasTenants = !connections.tenants.isEmpty
        let mayRefuse =
            hasTenants || !settings.requiredSchemes.isEmpty || connections.isLate(slot, &context)

        do throws(WireError) {
            while connections[slot].phase != .closing,
                let range = connections.nextFrame(in: bytes, from: offset, on: slot, &context)
            {
                let frame = bytes.extracting(range)

                // A frame that has to wait is not consumed, and comes here again in a later turn.
                if let pause = connections.obstacle(
                    to: frame, after: reply.readableBytes, on: slot, database.tree, &context)
                {
                    return (offset, pause)
                }
                if hasTenants, isDelayedByRate(frame, on: slot, reply: &reply) {
                    return (offset, .rate)
                }
                let admission =
                    mayRefuse
                    ? connections.admission(of: frame, on: slot, database.access, &context) : .admit

                // Prefetching overlaps the cache misses of several look-ups, so a lone one gains nothing.
                if offset >= prefetched,
                    range.upperBound < bytes.byteCount || ConnectionTable.isMulti(frame)
                {
                    prefetched = tree.prefetch(requests: bytes, from: offset)
                }

                // A long setWatches takes several turns, so that it does not hold up other clients.
                if range.count > SetWatchesCursor.sliceBytes,
                    database.applySliceOfSetWatches(
                        frame, admission, on: slot, reply: &reply, &connections, &context)
                {
                    return (offset, .turn)
                }

                context.statistics.packetsReceived += 1
                let replyStart = reply.writerIndex
                let workBefore = context.turnWork
                let phase = connections[slot].phase
                switch phase {
                case .established: try request(frame, admission, on: slot, reply: &reply)
                case .new:
                    context.turnWork += Work.handshake
                    try handshake(frame, on: slot, reply: &reply)
                case .establishing, .ending, .closing, .departed, .vacant: break
                }

                // The cost includes the reply, so the turn and the tenant are charged only now.
                let moved = range.count + reply.writerIndex - replyStart
                context.turnWork += Work.frame + moved / StepContext.bytesPerWork
                let work = context.turnWork &- workBefore
                if context.load.sampler.selects(work: work) {
                    connections[slot].sample(
                        phase == .new ? .handshake : .request, frame, work: work, reply: &reply,
                        from: replyStart, &context)
                }
                if hasTenants {
                    connections.tenants.charge(
                        requestBytes: moved, on: &connections.slots[Int(slot)], at: now)
                }
                offset = range.upperBound
            }
        } catch {
            connections.close(slot, .malformed(error), &context)
        }

        // A closing connection takes no more requests, so the rest of its input is dropped.
        return (connections[slot].phase == .closing ? bytes.byteCount : offset, nil)
    }
}
