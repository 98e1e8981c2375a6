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
    /// Why the visitor may not see nodes; nil if it may.
    fileprivate(set) var refusalOfNodes: String?
    /// See the same properties of `Caller`.
    fileprivate var arrival: Caller.Arrival?
    fileprivate var distrust: String?
    fileprivate var loginAdvice: String?

    init(_ remote: RemoteAddress) {
        self.remote = remote
        own = [Identity(scheme: "ip", id: remote.host)]
    }

    /// The request's and the login's identities, without duplicates.
    var identities: [Identity] { own.adding(login?.identities ?? []) }

    /// Whether there is an identity besides the address.
    var isNamed: Bool { identities.count > 1 || identities.contains(where: \.isAuthenticated) }

    /// Why the visitor may not unlock writing; nil if that is allowed.
    func refusalToUnlock(by monitor: Monitor) -> (String, HTTPResponseStatus)? {
        if let refusal = monitor.refusal(to: .edit, by: caller), refusal.kind == .turnedOff {
            return (refusal.message, .forbidden)
        }
        return login == nil ? ("Log in first.", .unauthorized) : nil
    }

    /// The visitor as metrics and Apache's commands see it. They are meant for hosts that are not
    /// clients, so only logins and ACLs limit the paths in them.
    func monitoring(_ monitor: Monitor) -> AdminPrincipal {
        var principal = self
        principal.arrival = nil
        principal.refusalOfNodes = monitor.refusal(to: .browse, by: principal.caller)?.message
        return principal
    }

    var caller: Caller {
        var caller = Caller(remote: remote, identities: identities)
        caller.arrival = arrival
        caller.distrust = login == nil ? distrust : nil
        caller.loginAdvice = loginAdvice
        return caller
    }
}

/// Authenticates every request to the admin server, by Apache's `Authorization` header, a client
/// certificate, or the console's cookie.
struct HTTPAuthenticator: Sendable {
    let monitor: Monitor
    let logins: ConsoleLogins

    func principal(of request: AdminRequest) throws(AdminResponse) -> AdminPrincipal {
        var principal = AdminPrincipal(request.remote)
        principal.arrival = request.arrival
        if let name = request.certificate {
            principal.own += monitor.read { core in
                core.identities(ofCertificate: ByteString(name))
            }
        } else if request.isEncrypted {
            principal.loginAdvice =
                "This port asks for certificates only with admin.needClientAuth=true."
        }
        if let header = request.headers.first(name: "Authorization") {
            let own = try identities(header, principal)
            principal.isRefused = own == nil
            principal.own += own ?? []
        }
        if let host = request.foreignHost {
            principal.own.removeAll { $0.scheme == "ip" }
            if !monitor.recognizes(principal.own) {
                principal.distrust = BrowserGuard.advice(onForeign: host)
            }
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
        principal.isAdministrator = monitor.permits(.seePrivate, by: principal.caller)
        principal.refusalOfNodes = monitor.refusal(to: .browse, by: principal.caller)?.message
        return principal
    }

    /// - Parameter header: as in `digest bob:secret`.
    ///
    /// Source: Commands.handleAuthentication, ZooKeeper 3.9.5. Deviation: `sasl bob:secret` logs
    /// in a user of DIGEST-MD5.
    private func identities(_ header: String, _ principal: AdminPrincipal) throws(AdminResponse)
        -> [Identity]?
    {
        let parts = header.split(separator: " ", maxSplits: 1)
        // Return early for an unknown scheme, so that it is not logged as a failed login: the
        // header may be meant for a proxy, or may be a password without a scheme.
        guard let scheme = parts.first.map({ ByteString($0) }),
            ["digest", "ip", "x509", "ensemble", "sasl"].contains(scheme)
        else { return nil }
        let credential = parts.dropFirst().first
        do {
            guard scheme == "sasl" else {
                return try monitor.logIn(
                    scheme: scheme, auth: credential.map { Array($0.utf8) }, from: principal.remote,
                    own: principal.identities)
            }
            guard let login = credential?.split(separator: ":", maxSplits: 1), login.count == 2
            else { return nil }
            return try monitor.logIn(
                saslUser: String(login[0]), password: String(login[1]), from: principal.remote)
        } catch {
            throw .throttled
        }
    }
}

extension [Identity] {
    func adding(_ others: [Identity]) -> [Identity] { self + others.filter { !contains($0) } }
}
