import AviaryWire
import NIOCore

extension Authenticator {
    /// Handles a SASL request, which is answered immediately, ahead of pending requests.
    mutating func sasl(
        _ header: RequestHeader, _ source: consuming JuteReader, on slot: UInt32,
        reply: inout ByteBuffer, _ connections: inout ConnectionTable, _ context: inout StepContext
    ) throws(WireError) {
        var reader = source
        let token = try reader.readBuffer()
        if authentication.sasl.beginKerberos != nil {
            guard let token else { throw .unexpectedNull }
            if deferToKerberos(token, xid: header.xid, on: slot, &connections, &context) { return }
        }
        var answer: [UInt8]?
        if let begin = authentication.sasl.begin {
            // Apache closes the connection here without a reply.
            guard let token else { throw .unexpectedNull }
            var exchange = connections[slot].sasl ?? begin()
            let step = exchange.step(token)
            if let attempt = exchange.attempt(endingIn: step, from: connections[slot].remote) {
                guard admit(attempt, isCorrect: step != .refused, &context) else {
                    return connections.close(
                        slot, .authenticationFailed(scheme: attempt.scheme), &context)
                }
            }
            connections[slot].sasl = exchange
            switch step {
            case .challenge(let challenge): answer = challenge
            case .authenticated(let user, let proof):
                answer = proof
                connections[slot].add(authentication.sasl.identities(of: user), context.settings)
                if closeIfBlocked(slot, &connections, &context) {
                    return failSASL(header.xid, .authFailed, reply: &reply)
                }
            case .refused:
                return refuseSASL(header.xid, on: slot, reply: &reply, &connections, &context)
            }
        }
        answerSASL(header.xid, answer, reply: &reply)
    }

    func answerSASL(_ xid: Int32, _ token: [UInt8]?, reply: inout ByteBuffer) {
        reply.writeReply(
            ReplyHeader(xid: xid, zxid: .zero), byteCount: JuteFields.byteCount(of: token)
        ) { $0.write(token) }
    }

    mutating func refuseSASL(
        _ xid: Int32, on slot: UInt32, reply: inout ByteBuffer,
        _ connections: inout ConnectionTable, _ context: inout StepContext
    ) {
        if authentication.sasl.keepsRefused && !requiresSASL {
            return answerSASL(xid, nil, reply: &reply)
        }
        let error =
            requiresSASL ? ZooKeeperError.sessionClosedRequireAuth : ZooKeeperError.authFailed
        failSASL(xid, error, reply: &reply)
        connections.close(slot, .authenticationFailed(scheme: SASLPolicy.scheme), &context)
    }

    func failSASL(_ xid: Int32, _ error: ZooKeeperError, reply: inout ByteBuffer) {
        let noToken: [UInt8]? = nil
        reply.writeReply(
            ReplyHeader(xid: xid, zxid: .zero, error: error.rawValue),
            byteCount: JuteFields.byteCount(of: noToken)
        ) { $0.write(noToken) }
    }

    private var requiresSASL: Bool { requiredSchemes.contains(SASLPolicy.scheme) }
}
