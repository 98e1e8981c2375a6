import AviaryCore
import AviaryWire
import NIOHTTP1

/// Who a request to the admin server is from.
struct Visitor: Sendable {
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
    func refusalOfNodes(by host: Host) -> String? {
        let schemes = host.enter { core, _, _ in core.missingSchemes(of: identities) }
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

    var asker: InnerClient.Asker { InnerClient.Asker(remote: remote, identities: identities) }
}

/// The one place that tells who a request to the admin server is from: by Apache's header `Authorization`, by a
/// certificate, or by the cookie of the console.
struct Visitors: Sendable {
    let host: Host
    let logins: ConsoleLogins

    func visitor(of request: AdminRequest) throws(AdminResponse) -> Visitor {
        var visitor = Visitor(request.remote)
        if let name = request.certificate {
            visitor.own += host.enter { core, _, _ in
                core.identities(ofCertificate: ByteString(name))
            }
        }
        if let header = request.headers.first(name: "Authorization") {
            let own = try identities(header, visitor)
            visitor.isRefused = own == nil
            visitor.own += own ?? []
        }
        let now = Clock.now.monotonicMilliseconds
        // What pages ask for by themselves is no sign of anybody.
        if request.method == .POST || request.path == "/api/login" { logins.use(request, at: now) }
        visitor.login = logins.login(of: request, at: now)
        let identities = visitor.identities
        visitor.isAdministrator =
            visitor.isNamed && host.enter { core, _, _ in core.isAdministrator(identities) }
        return visitor
    }

    /// - Parameter header: as in `digest bob:secret`.
    ///
    /// Source: Commands.handleAuthentication, ZooKeeper 3.9.5.
    private func identities(_ header: String, _ visitor: Visitor) throws(AdminResponse)
        -> [Identity]?
    {
        let parts = header.split(separator: " ", maxSplits: 1)
        // Other schemes are a proxy's, or a password without one; neither belongs in the log.
        guard let scheme = parts.first.map({ ByteString($0) }),
            ["digest", "ip", "x509", "ensemble"].contains(scheme)
        else { return nil }
        let auth = parts.count > 1 ? Array(parts[1].utf8) : nil
        let (found, isAdmitted) = host.enter { core, effects, now in
            let found = core.identities(
                scheme: scheme, auth: auth, from: visitor.remote, own: visitor.identities)
            return (
                found,
                core.admit(found, scheme: scheme, from: visitor.remote, at: now, into: &effects)
            )
        }
        guard isAdmitted else { throw .throttled }
        return found
    }
}

extension [Identity] {
    func adding(_ others: [Identity]) -> [Identity] { self + others.filter { !contains($0) } }
}
