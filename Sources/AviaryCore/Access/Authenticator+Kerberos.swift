import AviaryWire
import NIOCore

extension Authenticator {
    /// Suspends the connection and asks the driver to check a token.
    ///
    /// - Returns: false if the token is not for Kerberos.
    mutating func deferToKerberos(
        _ token: [UInt8], xid: Int32, on slot: UInt32, _ connections: inout ConnectionTable,
        _ context: inout StepContext
    ) -> Bool {
        let exchange: any KerberosExchange
        if case .idle(let begun) = connections[slot].kerberos {
            exchange = begun
        } else {
            guard connections[slot].sasl == nil,
                let begun = authentication.sasl.kerberos(for: token)
            else { return false }
            exchange = begun
        }
        connections[slot].kerberos = .checking(exchange, xid: xid, token: token)
        context.effects.notices.append(.kerberosToken(connections[slot].id))
        return true
    }

    /// Replies to the client with the result of a token check, and resumes the connection.
    mutating func finishKerberosCheck(
        on slot: UInt32, _ step: KerberosStep, reply: inout ByteBuffer,
        _ connections: inout ConnectionTable, _ context: inout StepContext
    ) {
        guard connections[slot].phase != .closing,
            case .checking(let exchange, let xid, _) = connections[slot].kerberos
        else { return }
        connections[slot].kerberos = .idle(exchange)
        switch step {
        case .challenge(let token): answerSASL(xid, token, reply: &reply)
        case .authenticated(let user):
            connections[slot].add(authentication.sasl.identities(of: user), context.settings)
            if closeIfBlocked(slot, &connections, &context) {
                failSASL(xid, .authFailed, reply: &reply)
            } else {
                // Java's client holds its requests back until it receives a null token.
                answerSASL(xid, nil, reply: &reply)
            }
        case .refused:
            context.statistics.authFailures += 1
            refuseSASL(xid, on: slot, reply: &reply, &connections, &context)
        case .busy:
            // Close without a reply, so that the client retries. It would treat an authentication
            // error as final.
            connections.close(slot, .authenticationFailed(scheme: SASLPolicy.scheme), &context)
        }
        connections.list(slot, &context)
    }
}
