import AviaryDigests
import AviaryWire
import DequeModule
import NIOCore

extension ClientSession {
    var origins: LoginOrigins { LoginOrigins(settings.configuration) }

    /// - Parameter origin: one of `origins`. Without it, the error has its usual explanation.
    mutating func failLogin(
        _ reason: String = "the server does not accept the credentials", origin: String
    ) {
        end(.authenticationFailed, detail: origin.isEmpty ? nil : reason + origin)
    }

    /// Auth replies may overtake other replies, but arrive in order among themselves.
    mutating func receiveCredentialReply(_ header: ReplyHeader) throws(WireError) {
        guard let request = sentCredentials.popFirst(), let sentAt = departures.first?.time else {
            throw .unknownType(header.xid)
        }
        let isNew = !credentials.contains(request.packet)
        if header.error == 0, isNew { credentials.append(request.packet) }
        if let ticket = request.ticket {
            effects.append(.reply(ticket, header, body: 0..<0, sentAt: sentAt))
        }
        // The server closes the connection after a failed auth, and would reject the credential on
        // every reconnect, so end the session.
        if header.error != 0 { failLogin(origin: isNew ? "" : origins.auth) }
    }

    mutating func beginSASL(at now: NIODeadline) {
        guard let credential = settings.configuration.sasl else { return }
        let nonce = (random.next(), random.next())
        sasl = DigestMD5Client(
            user: credential.user, password: credential.password,
            clientNonce: String(nonce.0, radix: 36) + String(nonce.1, radix: 36))
        send(.sasl([]), purpose: .sasl, at: now)
    }

    mutating func receiveSASL(
        _ header: ReplyHeader, _ reader: inout JuteReader, at now: NIODeadline
    ) throws(WireError) {
        let token = header.error == 0 ? try reader.readBuffer() : nil
        let isSkipped =
            header.error == 0 && token == nil && settings.configuration.sasl?.isOptional == true
        guard let step = isSkipped ? .done : token.flatMap({ sasl?.step($0) })
        else {
            failSASL(at: now)
            return
        }
        switch step {
        case .answer(let answer): send(.sasl(answer), purpose: .sasl, at: now)
        case .done:
            sasl = nil
            becomeConnected(sameSession: wasSameSession, at: now)
        case .refused: failSASL(at: now)
        }
    }

    private mutating func failSASL(at now: NIODeadline) {
        let login = settings.configuration.sasl
        guard login?.isTentative == true, !hasBeenConnected else {
            return failLogin(origin: origins.sasl)
        }
        (settings.configuration.sasl, isKnownToQuorum) = (nil, false)
        lose(.closed, at: now)
    }
}
