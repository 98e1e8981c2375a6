import AviaryConfiguration
import AviaryCore
import AviaryKerberos
import AviaryWire
import Synchronization

/// One client's Kerberos login: verifies the ticket, and maps the principal to a user name.
struct ClientKerberos: KerberosExchange {
    private let exchange: KerberosAcceptor.Exchange
    private let names: KerberosNames

    /// Loads the library and reads the keytab. Nil unless the JAAS file has Kerberos for clients.
    static func logins(
        _ configuration: ServerConfiguration
    ) throws(ConfigurationError) -> (@Sendable () -> any KerberosExchange)? {
        let section = configuration.security.jaasSection
        guard let service = try KerberosService(section: section, configuration) else { return nil }
        let acceptor = try service.acceptor().acceptor
        let names: KerberosNames
        do {
            names = try KerberosNames(
                configuration.security.kerberos, defaultRealm: service.defaultRealm)
        } catch {
            throw service.login.error("cannot be used: security.auth_to_local \(error.reason)")
        }
        // This access starts the Kerberos threads, which must not happen under the server's lock.
        let threads = KerberosThreads.clients
        return { ClientKerberos(exchange: acceptor.begin(on: threads), names: names) }
    }

    func step(_ token: [UInt8], then completion: @escaping @Sendable (KerberosStep) -> Void) {
        exchange.step(token) { result in
            switch result {
            case .success(.challenge(let token)): completion(.challenge(token))
            case .success(.authenticated(let principal, let authorizationID)):
                completion(identify(principal, actingAs: authorizationID))
            case .failure(.busy): completion(.busy)
            case .failure(let error): completion(.refused(reason: error.description))
            }
        }
    }

    /// Deviation: a client that asks to act as another user is refused. The client's identity
    /// always comes from its principal, never from the authorization id that it requests.
    private func identify(_ principal: String, actingAs wanted: [UInt8]) -> KerberosStep {
        guard let name = names.name(of: principal) else {
            return .refused(reason: "\(principal) has more than two components")
        }
        guard ["", principal, name].contains(where: { $0.utf8.elementsEqual(wanted) }) else {
            return .refused(reason: "\(principal) asks to act as another user")
        }
        return .authenticated(user: ByteString(name))
    }
}

extension ServerDriver {
    /// Checks a client's token off the event loops, and passes the result to the core.
    func checkKerberosToken(of id: ConnectionID) {
        guard let check = state.withLock({ $0.core.kerberosCheck(of: id) }) else { return }
        self.check(check.token, with: check.exchange, from: check.remote) { [self] step in
            enter { core, effects, now in
                core.finishKerberosCheck(of: id, step, at: now, into: &effects)
            }
        }
    }

    /// Checks a token, and logs a failure. `completion` may run on any thread.
    func check(
        _ token: [UInt8], with exchange: any KerberosExchange, from remote: RemoteAddress,
        then completion: @escaping @Sendable (KerberosStep) -> Void
    ) {
        exchange.step(token) { [self] step in
            if isStopped { return }
            switch step {
            case .challenge, .authenticated: break
            case .refused(let reason):
                report(
                    "authentication failed", of: remote,
                    "Authentication failed for scheme: sasl; Kerberos: \(reason.asLogText)")
            case .busy: report("Kerberos overloaded", of: remote, KerberosError.busy.description)
            }
            completion(step)
        }
    }
}

extension String {
    /// The text, truncated and on one line. The Kerberos library's messages need this because they
    /// quote names from unverified tokens.
    var asLogText: String { String(unicodeScalars.prefix(500)).onOneLine }
}
