/// Where a command found its logins. Each text is to be appended to an error, and is empty if there is
/// no such login.
package struct LoginOrigins: Sendable {
    package let sasl: String
    let auth: String
    package private(set) var certificate = ""

    package init(_ configuration: ClientConfiguration) {
        func note(_ login: String, _ origin: String?) -> String {
            origin.map { "; the \(login) is from \($0)" } ?? ""
        }
        sasl = note("SASL login", configuration.kerberos?.origin ?? configuration.sasl?.origin)
        auth = configuration.credentials.map { note("login", $0.origin) }.joined()
        #if TLS
            certificate = note("certificate", configuration.tls?.origin)
        #endif
    }

    package var all: String { auth + sasl + certificate }

    /// Adds the origin of the login that caused a failure, if one did.
    package func explain(_ failure: ConnectionFailure) -> ConnectionFailure {
        switch failure {
        case .kerberos(let service, let reason): .kerberos(service: service, reason: reason + sasl)
        case .noTicket(let service, _): .noTicket(service: service, note: sasl)
        case .insecure(let reason, isLogin: true): .insecure(reason + certificate, isLogin: true)
        case .unknownName, .refused, .unreachable, .silent, .insecure, .closed, .unreadable: failure
        }
    }
}
