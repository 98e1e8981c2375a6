import AviaryKerberos
import AviaryWire
import NIOCore

/// Logs in by SASL GSSAPI. The driver makes the tokens, because that reads files and may wait for the KDC.
extension ClientSession {
    enum KerberosPhase: Sendable {
        /// Until the driver has made the first token.
        case awaitingTicket
        /// Until the server has proven its identity, and the last token is sent.
        case negotiating
        /// Until the server has confirmed the login.
        case awaitingVerdict
    }

    private var kerberosService: String {
        settings.configuration.kerberos?.service(at: hosts.current) ?? ""
    }

    /// Why the attempt has timed out.
    var silence: ConnectionFailure {
        kerberos == .awaitingTicket ? .noTicket(service: kerberosService) : .silent
    }

    mutating func beginKerberos() {
        kerberos = .awaitingTicket
        effects.append(.beginKerberos(service: kerberosService, attempt: attempt))
    }

    /// The driver has made a token, or failed to. A failure may pass, or concern one server only, so the
    /// session tries the next server.
    mutating func kerberosStepped(
        _ result: Result<KerberosInitiator.Step, KerberosError>, on attempt: UInt64,
        at now: NIODeadline
    ) {
        guard attempt == self.attempt, kerberos != nil else { return }
        switch result {
        case .success(let step):
            kerberos = step.isLast ? .awaitingVerdict : .negotiating
            send(.sasl(step.token), purpose: .sasl, at: now)
        case .failure(let error):
            lose(.kerberos(service: kerberosService, reason: error.description.onOneLine), at: now)
        }
    }

    mutating func receiveKerberos(
        _ header: ReplyHeader, _ reader: inout JuteReader, at now: NIODeadline
    ) throws(WireError) {
        let login = "the Kerberos login to \(kerberosService)"
        guard header.error == 0 else {
            return end(
                .authenticationFailed,
                detail: "\(hosts.current) refused \(login); its log says why")
        }
        let token = try reader.readBuffer()
        if kerberos == .awaitingVerdict {
            kerberos = nil
            becomeConnected(sameSession: wasSameSession, at: now)
        } else if let token {
            effects.append(.continueKerberos(token, attempt: attempt))
        } else {
            end(
                .authenticationFailed,
                detail: "\(hosts.current) ignored \(login); does it have Kerberos?")
        }
    }
}
