import AviaryKerberos
import AviaryWire
import NIOCore

/// Logs in by SASL GSSAPI. The driver generates the tokens, because that reads files and may wait
/// for the KDC.
extension ClientSession {
    enum KerberosPhase: Sendable {
        /// Waiting for the driver to generate the first token.
        case awaitingTicket
        /// Exchanging tokens, until the server is authenticated and the last token is sent.
        case negotiating
        /// Waiting for the server to confirm the login.
        case awaitingVerdict
    }

    private var kerberosService: String {
        settings.configuration.kerberos?.service(at: hosts.current) ?? ""
    }

    /// The failure to report if the connection attempt times out.
    var silence: ConnectionFailure {
        kerberos == .awaitingTicket ? .noTicket(service: kerberosService) : .silent
    }

    mutating func beginKerberos() {
        kerberos = .awaitingTicket
        effects.append(.beginKerberos(service: kerberosService, attempt: attempt))
    }

    /// Handles the driver's token or error. An error may be transient or specific to one server, so
    /// the session tries the next server.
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
                detail: "\(hosts.current) refused \(login); its log says why\(origins.sasl)")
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
                detail: "\(hosts.current) ignored \(login)\(origins.sasl); does it have Kerberos?")
        }
    }
}
