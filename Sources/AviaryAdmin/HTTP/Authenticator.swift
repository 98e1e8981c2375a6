import AviaryConfiguration
import AviaryCore
import AviaryServer
import AviarySystem
import AviaryWire
import NIOHTTP1

/// Who a request to the admin server is from.
struct AdminPrincipal: Sendable {
    let remote: RemoteAddress
    /// Those that follow from the request: the address, a certificate, and the header `Authorization`.
    fileprivate(set) var own: [Identity]
    /// Of a browser.
    var login: ConsoleLogins.Login?
    /// What the request says of itself is no identity here.
    var isRefused = false
    fileprivate(set) var isAdministrator = false

    init(_ remote: RemoteAddress) {
        self.remote = remote
        own = [Identity(scheme: "ip", id: remote.host)]
    }

    /// With those of the login, which may be the certificate's again.
    var identities: [Identity] { own.adding(login?.identities ?? []) }

    /// Whether anything but the address is known.
    var isNamed: Bool { identities.count > 1 }

    /// Where clients have to log in before they ask for anything, so do visitors. Nil: they need not, or have.
    func refusalOfNodes(by monitor: Monitor) -> String? {
        let schemes = monitor.read { core in core.missingSchemes(of: identities) }
        if schemes.isEmpty { return nil }
        let names = schemes.map { "\($0)" }.joined(separator: " or ")
        return
            "Clients of this server have to log in by \(names). To see nodes, do so too, or log in as the superuser."
    }

    /// Nil: the visitor may unlock writing.
    func refusalToUnlock(_ settings: AdminConfiguration) -> (String, HTTPResponseStatus)? {
        if settings.isConsoleReadOnly {
            return ("Nothing can be changed here: console.readOnly is set.", .forbidden)
        }
        return login == nil ? ("Log in first.", .unauthorized) : nil
    }

    var caller: Caller { Caller(remote: remote, identities: identities) }
}

/// The one place that tells who a request to the admin server is from: by Apache's header `Authorization`, by a
/// certificate, or by the cookie of the console.
struct Authenticator: Sendable {
    let monitor: Monitor
    let logins: ConsoleLogins

    func principal(of request: AdminRequest) throws(AdminResponse) -> AdminPrincipal {
        var principal = AdminPrincipal(request.remote)
        if let name = request.certificate {
            principal.own += monitor.read { core in
                core.identities(ofCertificate: ByteString(name))
            }
        }
        if let header = request.headers.first(name: "Authorization") {
            let own = try identities(header, principal)
            principal.isRefused = own == nil
            principal.own += own ?? []
        }
        let now = Clock.now.monotonicMilliseconds
        // What pages ask for by themselves is no sign of anybody.
        if request.method == .POST || request.path == "/api/login" { logins.use(request, at: now) }
        return refreshed(principal, of: request)
    }

    /// With the login and the rights that it has now. Those of a stream's request may change.
    func refreshed(_ principal: AdminPrincipal, of request: AdminRequest) -> AdminPrincipal {
        var principal = principal
        principal.login = logins.login(of: request, at: Clock.now.monotonicMilliseconds)
        let identities = principal.identities
        principal.isAdministrator =
            principal.isNamed && monitor.read { core in core.isAdministrator(identities) }
        return principal
    }

    /// - Parameter header: as in `digest bob:secret`.
    ///
    /// Source: Commands.handleAuthentication, ZooKeeper 3.9.5.
    private func identities(_ header: String, _ principal: AdminPrincipal) throws(AdminResponse)
        -> [Identity]?
    {
        let parts = header.split(separator: " ", maxSplits: 1)
        // Other schemes are a proxy's, or a password without one; neither belongs in the log.
        guard let scheme = parts.first.map({ ByteString($0) }),
            ["digest", "ip", "x509", "ensemble"].contains(scheme)
        else { return nil }
        let auth = parts.count > 1 ? Array(parts[1].utf8) : nil
        let found = monitor.read {
            $0.identities(
                scheme: scheme, auth: auth, from: principal.remote, own: principal.identities)
        }
        guard monitor.admit(found, scheme: scheme, from: principal.remote) else { throw .throttled }
        return found
    }
}

extension [Identity] {
    func adding(_ others: [Identity]) -> [Identity] { self + others.filter { !contains($0) } }
}
