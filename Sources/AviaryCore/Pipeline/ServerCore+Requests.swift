import AviaryWire
import DequeModule
import NIOCore
import Zab

extension ServerCore {
    /// Handles a request on a connection whose session is established.
    @inline(__always)
    mutating func request(
        _ frame: RawSpan, _ admission: Admission, on slot: UInt32, reply: inout ByteBuffer
    ) throws(WireError) {
        var reader = JuteReader(frame)
        let header = try RequestHeader(from: &reader)
        let code = OpCode(rawValue: header.type)
        // Negative xids, such as a ping's, are not application requests.
        if header.xid >= 0 { connections[slot].statistics.lastCxid = header.xid }
        connections[slot].statistics.lastOperation = code
        switch admission {
        case .admit: break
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
            context.turnWork += Work.write
            connections[slot].flow.beginWrite(at: now)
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
