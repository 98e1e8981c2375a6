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
        if header.type == .createSession { return complete(caller) { _, _, _ in } }
        if header.type == .error, case .failed(let code) = result,
            code == ZooKeeperError.sessionMoved.rawValue || caller.request == .createSession
        {
            // The session has moved or was never created, so close without a reply. Source:
            // FinalRequestProcessor.processRequest, ZooKeeper 3.9.5.
            if let id = caller.connection, connections.contains(id) { close(id.slot, .movedOn) }
            return
        }
        complete(caller) { core, reply, slot in
            core.writeResult(caller, header.zxid, result, of: record, to: &reply, slot)
        }
        if header.type == .closeSession { sessionEnded(header.session) }
    }

    mutating func completeSync(of path: ByteString?, for caller: InFlight.Caller) {
        complete(caller) { core, reply, slot in
            core.writeReply(
                caller.xid, core.tree.lastProcessedZxid, to: &reply, slot,
                arrivedAt: caller.arrivedAt, byteCount: JuteFields.byteCount(of: path?.bytes)
            ) { $0.write(path?.bytes) }
        }
    }

    /// Lets `body` write the reply to a connection's oldest pending request, and then answers the
    /// requests queued behind it.
    @inline(__always)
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
            let start = reply.writerIndex
            body(&self, &reply, slot)
            if !tenants.isEmpty {
                tenants.charge(
                    replyBytes: reply.writerIndex - start, on: &connections[slot], at: now)
            }
            if connections[slot].parkedCount > 0 { answerWaiting(on: slot, reply: &reply) }
        }
        swap(&reply, &connections[slot].outbox)
        accountForOutbox(of: slot)
        list(slot)
    }

    private mutating func writeResult(
        _ caller: InFlight.Caller, _ zxid: Zxid, _ result: OperationResult,
        of record: borrowing CommittedRecord,
        to reply: inout ByteBuffer, _ slot: UInt32
    ) {
        switch result {
        case .done where record.multi != nil:
            writeResults(caller, zxid, of: record, to: &reply, slot)
        case .done:
            writeReply(caller.xid, zxid, to: &reply, slot, arrivedAt: caller.arrivedAt)
        case .failed(let code):
            writeReply(
                caller.xid, zxid, error: ZooKeeperError(rawValue: code) ?? .runtimeInconsistency,
                to: &reply, slot, arrivedAt: caller.arrivedAt)
        case .created(let stat):
            let hasStat = caller.request != .create
            let path = record.path
            writeReply(
                caller.xid, zxid, to: &reply, slot, arrivedAt: caller.arrivedAt,
                byteCount: JuteFields.byteCount(of: path) + (hasStat ? Stat.byteCount : 0)
            ) { fields in
                fields.write(path)
                if hasStat { stat.write(to: &fields) }
            }
        case .changed(let stat) where caller.request == .reconfig:
            let data = record.data
            writeReply(
                caller.xid, zxid, to: &reply, slot, arrivedAt: caller.arrivedAt,
                byteCount: JuteFields.byteCount(of: data) + Stat.byteCount
            ) { fields in
                fields.write(data)
                stat.write(to: &fields)
            }
        case .changed(let stat):
            writeReply(
                caller.xid, zxid, to: &reply, slot, arrivedAt: caller.arrivedAt,
                byteCount: Stat.byteCount
            ) { stat.write(to: &$0) }
        }
    }

    /// Answers a multi, or one of Keeper's writes, which is logged as a multi.
    private mutating func writeResults(
        _ caller: InFlight.Caller, _ zxid: Zxid, of record: borrowing CommittedRecord,
        to reply: inout ByteBuffer, _ slot: UInt32
    ) {
        if caller.request == .multi {
            writeReply(
                caller.xid, zxid, to: &reply, slot, arrivedAt: caller.arrivedAt,
                byteCount: record.resultsByteCount
            ) { record.writeResults(to: &$0) }
        } else if caller.request == .createIfNotExists, let part = record.multi?.parts.list.first {
            let path = record.path(of: part)
            writeReply(
                caller.xid, zxid, to: &reply, slot, arrivedAt: caller.arrivedAt,
                byteCount: JuteFields.byteCount(of: path)
            ) { $0.write(path) }
        } else {
            writeReply(caller.xid, zxid, to: &reply, slot, arrivedAt: caller.arrivedAt)
        }
    }
}
