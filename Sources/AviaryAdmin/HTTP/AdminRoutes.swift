import AviaryConfiguration
import AviaryCore
import AviaryServer
import AviarySystem
import AviaryWire
package import NIOHTTP1

/// Finds a request's route and enforces its access rules. Performs no socket I/O.
struct AdminRoutes: Sendable {
    let monitor: Monitor
    /// The path of Apache's commands; nil if only metrics and health checks are served.
    let commandPath: String?
    let table: [AdminRoute]
    /// Responses that other threads are still working on.
    let pendingAnswers = ConnectionCount(limit: .max)
    private let browserGuard: BrowserGuard
    private let authenticator: Authenticator
    private let uploads: UploadPlace

    /// The limit for a request's URL and headers.
    static let maximumHeadBytes = 16 << 10

    init(monitor: Monitor, heartbeat: Heartbeat, browserGuard: BrowserGuard, commandPath: String?) {
        self.monitor = monitor
        self.browserGuard = browserGuard
        self.commandPath = commandPath
        let logins = ConsoleLogins()
        authenticator = Authenticator(monitor: monitor, logins: logins)
        uploads = UploadPlace(below: monitor.settings.dataDir)
        let others = commandPath.map {
            AdminRoute.console(monitor, logins) + AdminRoute.commands(monitor, at: $0)
        }
        table = [.metrics(monitor)] + AdminRoute.probes(monitor, heartbeat) + (others ?? [])
    }

    /// Authorizes a request from its head, before the body is read. Sets the request's principal
    /// and upload file.
    ///
    /// - Throws: the response, if no handler is to run.
    func admit(_ request: inout AdminRequest) throws(AdminResponse) -> AdminRoute {
        if let refusal = browserGuard.refusal(of: request) {
            throw .text("\(refusal)\n", status: .forbidden)
        }
        let route = try route(for: request)
        if route.role == .probe { return route }
        // Apache's commands accept any content type.
        if case .json = route.body, route.command == nil,
            let refusal = browserGuard.refusal(ofWrite: request)
        {
            throw route.refusal(refusal, .forbidden)
        } else if request.method == .POST, let refusal = browserGuard.refusal(ofOrigin: request) {
            throw route.refusal(refusal, .forbidden)
        }
        if case .json(let limit) = route.body, request.announcedBytes > limit {
            throw .tooLarge(limit)
        }
        request.principal = try authenticator.principal(of: request)
        if let (reason, status) = refusal(
            of: request.principal, as: route.role, isCommand: route.command != nil)
        {
            throw route.refusal(reason, status)
        }
        if route.body == .snapshot { request.upload = uploads.begin() }
        return route
    }

    /// Admits and handles a request whose body is complete.
    func response(to request: AdminRequest) -> AdminResponse {
        var request = request
        do throws(AdminResponse) {
            let route = try admit(&request)
            return route.handler(request)
        } catch {
            return error
        }
    }

    private func route(for request: AdminRequest) throws(AdminResponse) -> AdminRoute {
        var rows = table.filter { $0.path == request.path }
        if rows.isEmpty {
            rows = table.filter {
                $0.path.last == "*" && request.path.hasPrefix($0.path.dropLast())
            }
        }
        if rows.isEmpty { throw .notFound(see: commandPath == nil ? "/metrics" : "/") }
        let method = request.method == .HEAD ? .GET : request.method
        if let route = rows.first(where: { $0.method == method }) { return route }
        let methods = rows.map { $0.method == .GET ? "GET, HEAD" : $0.method.rawValue }.joined(
            separator: ", ")
        var response: AdminResponse =
            switch method {
            case .OPTIONS: .text("")
            case .TRACE: .text("", status: .forbidden)
            default: .text("only \(methods) here\n", status: .methodNotAllowed)
            }
        response.headers = [("Allow", "\(methods), OPTIONS")]
        throw response
    }

    private func refusal(
        of principal: AdminPrincipal, as role: AdminRoute.Role, isCommand: Bool = false
    ) -> (String, HTTPResponseStatus)? {
        switch role {
        case .probe, .anyone: return nil
        case .reader: return principal.refusalOfNodes(by: monitor).map { ($0, .unauthorized) }
        case .writer:
            let settings = monitor.settings.admin
            let left =
                principal.login?.unlockedMilliseconds(at: Clock.now.monotonicMilliseconds) ?? 0
            return refusal(of: principal, as: .reader) ?? principal.refusalToUnlock(settings)
                ?? (left > 0 ? nil : ("Writing is locked. Unlock it first.", .forbidden))
        case .administrator:
            if principal.isRefused { return ("Not authenticated", .unauthorized) }
            if principal.isAdministrator { return refusal(of: principal, as: .reader) }
            guard principal.isNamed else {
                let reason =
                    isCommand
                    ? "Auth info is missing for the command"
                    : "This is for administrators. Log in as one. To create the first, set "
                        + "DigestAuthenticationProvider.superDigest in zoo.cfg, or name a user with all "
                        + "permissions in the ACL of /. See Administrators in docs/console.md."
                return (reason, .unauthorized)
            }
            return (
                "Not authorized: this is for the superuser, and for those whom the ACL of / names with all "
                    + "permissions, as after setAcl / world:anyone:cdrw,digest:USER:HASH:cdrwa",
                .forbidden
            )
        case .writingAdministrator:
            return refusal(of: principal, as: .writer) ?? refusal(of: principal, as: .administrator)
        }
    }
}

extension Server {
    /// Answers a request without a socket, for the fuzzer.
    package func makeHTTPResponder()
        -> @Sendable (HTTPRequestHead, [UInt8]) -> (status: UInt, body: String)
    {
        let routes = AdminRoutes(
            monitor: monitor, heartbeat: Heartbeat(monitor),
            browserGuard: BrowserGuard(isLocal: true),
            commandPath: "/commands")
        return { head, body in
            var request = AdminRequest(head)
            request.remote = RemoteAddress(host: "127.0.0.1", port: 1)
            request.body = body
            let response = routes.response(to: request)
            return (response.status.code, response.body)
        }
    }
}
