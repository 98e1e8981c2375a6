import AviaryWire
import DequeModule
import NIOCore
import Zab

/// Answers committed requests.
extension ServerCore {
    mutating func answer(
        _ caller: InFlight.Caller, _ header: TxnHeader, _ result: OperationResult,
        of record: borrowing CommittedRecord
    ) {
        if header.type != .error, caller.connection != nil {
            context.statistics.operations.add(caller.request)
        }
        if header.type == .createSession {
            return complete(caller, header.zxid, path: { _ in }, body: { _, _, _ in })
        }
        if header.type == .error, case .failed(let code) = result,
            code == ZooKeeperError.sessionMoved.rawValue || caller.request == .createSession
        {
            // The session has moved or was never created, so close without a reply. Source:
            // FinalRequestProcessor.processRequest, ZooKeeper 3.9.5.
            if let id = caller.connection, connections.contains(id) {
                connections.close(id.slot, .movedOn, &context)
            }
            return
        }
        complete(caller, header.zxid) {
            record.copyPath(as: header.type, to: &$0)
        } body: { core, reply, slot in
            core.connections[slot].writeResult(
                caller, header.zxid, result, of: record, to: &reply, &core.context)
        }
    }

    mutating func completeSync(of path: ByteString?, for caller: InFlight.Caller) {
        let bytes = path?.bytes ?? []
        context.statistics.operations.add(.sync)
        complete(caller, tree.lastProcessedZxid) {
            RequestLabel.copy(bytes.raw, to: &$0)
        } body: { core, reply, slot in
            core.connections[slot].writeReply(
                caller.xid, core.tree.lastProcessedZxid, to: &reply, &core.context,
                arrivedAt: caller.arrivedAt, byteCount: JuteFields.byteCount(of: path?.bytes)
            ) { $0.write(path?.bytes) }
        }
    }

    /// Answers a connection's queued requests, up to its next write.
    mutating func answerWaiting(on slot: UInt32) {
        withOutbox(of: slot) { core, reply in
            core.database.answerWaiting(on: slot, reply: &reply, &core.connections, &core.context)
        }
        finishLocalClose(on: slot)
    }

    /// Lets `body` write the reply to a connection's oldest pending request, and then answers the
    /// requests queued behind it.
    @inline(__always)
    private mutating func complete(
        _ caller: InFlight.Caller, _ zxid: Zxid, path: (inout [UInt8]) -> Void,
        body: (inout ServerCore, inout ByteBuffer, UInt32) -> Void
    ) {
        // The client may have gone since it asked. Only the reply is dropped then.
        guard let id = caller.connection, connections.contains(id),
            connections[id.slot].phase != .closing
        else { return }
        let slot = id.slot
        context.statistics.updateLatency.add(now.monotonicMilliseconds - caller.arrivedAt)

        // A handshake has no entry among the waiting requests, and a reply of another form.
        if caller.request == .createSession {
            connections[slot].timeCommit(of: caller, zxid, &context) { _ in }
            withOutbox(of: slot) { core, reply in
                core.sessions.sessionCreated(
                    on: slot, reply: &reply, &core.connections, &core.context)
            }
        } else {
            // A drain waits for a client that may not have read the reply to a write.
            if caller.request != .sync {
                connections[slot].writeAnsweredAt = now.monotonicMilliseconds
            }

            context.statistics.waitingConnections.add(
                Int64(connections.throttle.waitingConnectionCount))
            context.statistics.waitingRequests.add(Int64(connections[slot].flow.waiting.count))
            guard case .inFlight(let cost)? = connections.popWaiting(on: slot) else {
                preconditionFailure("a connection waits for each of its writes in order")
            }

            let start = connections[slot].flow.outbox.writerIndex
            withOutbox(of: slot) { body(&$0, &$1, slot) }
            let replyBytes = connections[slot].flow.outbox.writerIndex - start
            connections[slot].timeCommit(of: caller, zxid, &context) {
                $0.requestBytes = cost
                $0.replyBytes = replyBytes
                path(&$0.path)
            }
            if !connections.tenants.isEmpty {
                connections.tenants.charge(
                    replyBytes: replyBytes, on: &connections.slots[Int(slot)], at: now)
            }

            // The reads behind this request must see its result, but not the client's next write.
            if connections[slot].flow.parkedCount > 0 { answerWaiting(on: slot) }
        }

        // This is not the connection's turn, so the driver takes its outbox only if it is listed.
        connections.accountForOutbox(of: slot, &context)
        connections.list(slot, &context)
    }
}
