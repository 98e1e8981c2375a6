import AviaryConfiguration
import AviaryCore
import AviaryServer
import AviarySystem
import AviaryWire
import NIOHTTP1

/// The authenticated sender of a request to the admin server.
struct AdminPrincipal: Sendable {
    let remote: RemoteAddress
    /// The identities from the request itself: its address, certificate and `Authorization` header.
    fileprivate(set) var own: [Identity]
    /// The console login, if there is one.
    var login: ConsoleLogins.Login?
    /// Whether the `Authorization` header was rejected.
    var isRefused = false
    fileprivate(set) var isAdministrator = false

    init(_ remote: RemoteAddress) {
        self.remote = remote
        own = [Identity(scheme: "ip", id: remote.host)]
    }

    /// The request's and the login's identities, without duplicates.
    var identities: [Identity] { own.adding(login?.identities ?? []) }

    /// Whether there is an identity besides the address.
    var isNamed: Bool { identities.count > 1 }

    /// Why the visitor may not see nodes; nil if access is allowed. If clients must authenticate,
    /// visitors must authenticate too.
    func refusalOfNodes(by monitor: Monitor) -> String? {
        let schemes = monitor.read { core in core.missingSchemes(of: identities) }
        if schemes.isEmpty { return nil }
        let names = schemes.map { "\($0)" }.joined(separator: " or ")
        return
            "Clients of this server have to log in by \(names). To see nodes, do so too, or log in as the superuser."
    }

    /// Why the visitor may not unlock writing; nil if that is allowed.
    func refusalToUnlock(_ settings: AdminConfiguration) -> (String, HTTPResponseStatus)? {
        if settings.isConsoleReadOnly {
            return ("Nothing can be changed here: console.readOnly is set.", .forbidden)
        }
        return login == nil ? ("Log in first.", .unauthorized) : nil
    }

    var caller: Caller {
        var caller = Caller(remote: remote, identities: identities)
        caller.honorsRootACL = true
        return caller
    }
}

/// Authenticates every request to the admin server, by Apache's `Authorization` header, a client
/// certificate, or the console's cookie.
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
        // Background requests from pages do not count as user activity.
        if request.method == .POST || request.path == "/api/login" { logins.use(request, at: now) }
        return refreshed(principal, of: request)
    }

    /// The principal with its current login and rights, which can change while a stream is open.
    func refreshed(_ principal: AdminPrincipal, of request: AdminRequest) -> AdminPrincipal {
        var principal = principal
        principal.login = logins.login(of: request, at: Clock.now.monotonicMilliseconds)
        principal.isAdministrator = principal.isNamed && monitor.isAdministrator(principal.caller)
        return principal
    }

    /// - Parameter header: as in `digest bob:secret`.
    ///
    /// Source: Commands.handleAuthentication, ZooKeeper 3.9.5.
    private func identities(_ header: String, _ principal: AdminPrincipal) throws(AdminResponse)
        -> [Identity]?
    {
        let parts = header.split(separator: " ", maxSplits: 1)
        // Return early for an unknown scheme, so that it is not logged as a failed login: the
        // header may be meant for a proxy, or may be a password without a scheme.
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
