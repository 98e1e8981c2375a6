import AviaryWire
import NIOCore

extension ServerCore {
    /// The first byte of a GSS-API initial token (RFC 2743, section 3.1). DIGEST-MD5 begins with an
    /// empty token, so one port can serve both.
    private static let initialTokenTag: UInt8 = 0x60

    /// Suspends the connection and asks the driver to check a token.
    ///
    /// - Returns: false if the token is not for Kerberos.
    mutating func deferToKerberos(_ token: [UInt8], xid: Int32, on slot: UInt32) -> Bool {
        let exchange: any KerberosExchange
        if case .idle(let begun) = connections[slot].kerberos {
            exchange = begun
        } else {
            guard let begin = authentication.sasl.beginKerberos, connections[slot].sasl == nil,
                token.first == Self.initialTokenTag || authentication.sasl.begin == nil
            else { return false }
            exchange = begin()
        }
        connections[slot].kerberos = .checking(exchange, xid: xid, token: token)
        effects.notices.append(.kerberosToken(connections[slot].id))
        return true
    }

    /// The token check that a `StepEffects.Notice.kerberosToken` asks the driver to run; nil if the
    /// connection has ended.
    package func kerberosCheck(
        of id: ConnectionID
    ) -> (exchange: any KerberosExchange, token: [UInt8], remote: RemoteAddress)? {
        guard connections.contains(id),
            case .checking(let exchange, _, let token) = connections[id.slot].kerberos
        else { return nil }
        return (exchange, token, connections[id.slot].remote)
    }

    /// Replies to the client with the result of a token check, and resumes the connection.
    package mutating func finishKerberosCheck(
        of id: ConnectionID, _ step: KerberosStep, at now: Now, into output: inout StepEffects
    ) {
        enter(&output, at: now)
        defer { leave(&output) }
        let slot = id.slot
        guard connections.contains(id), connections[slot].phase != .closing,
            case .checking(let exchange, let xid, _) = connections[slot].kerberos
        else { return }
        connections[slot].kerberos = .idle(exchange)
        var reply = ByteBuffer()
        swap(&reply, &connections[slot].outbox)
        switch step {
        case .challenge(let token): answerSASL(xid, token, reply: &reply)
        case .authenticated(let user):
            add(authentication.sasl.identities(of: user), to: slot)
            // Java's client holds its requests back until it receives a null token.
            answerSASL(xid, nil, reply: &reply)
        case .refused:
            countRefusedCredential()
            refuseSASL(xid, on: slot, reply: &reply)
        case .busy:
            // Close without a reply, so that the client retries. It would treat an authentication
            // error as final.
            close(slot, .authenticationFailed(scheme: SASLPolicy.scheme))
        }
        swap(&reply, &connections[slot].outbox)
        list(slot)
    }
}
