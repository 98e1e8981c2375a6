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
    private let authenticator: HTTPAuthenticator
    private let uploads: UploadPlace

    /// The limit for a request's URL and headers.
    static let maximumHeadBytes = 16 << 10

    init(monitor: Monitor, heartbeat: Heartbeat, browserGuard: BrowserGuard, commandPath: String?) {
        self.monitor = monitor
        self.browserGuard = browserGuard
        self.commandPath = commandPath
        let logins = ConsoleLogins()
        authenticator = HTTPAuthenticator(monitor: monitor, logins: logins)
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
        if route.isProbe { return route }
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
        request.foreignHost = browserGuard.foreignHost(of: request)
        request.principal = try authenticator.principal(of: request)
        if let (reason, status) = refusal(of: request, route) {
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

    private func refusal(of request: AdminRequest, _ route: AdminRoute) -> (
        String, HTTPResponseStatus
    )? {
        let principal = request.principal
        // A stream is authorized for its path, and again for as long as it lasts.
        if route.action == .follow { return nil }
        if request.isGuest, !principal.isAdministrator {
            return (
                "This certificate has a grant, which opens only /api/changes on this port.",
                .forbidden
            )
        }
        if [.edit, .closeSession].contains(route.action), let refusal = refusalToWrite(principal) {
            return refusal
        }
        if principal.isRefused, route.action.row.callers == .administrators {
            return ("Not authenticated", .unauthorized)
        }
        do {
            try monitor.authorize(route.action, by: principal.caller)
            return nil
        } catch {
            switch error.kind {
            case .unauthenticated: return (error.message, .unauthorized)
            case .turnedOff, .busy: return (error.message, .serviceUnavailable)
            case .unauthorized
            where principal.isNamed || route.action.row.callers == .unlessUnlisted:
                return ("Not authorized: \(error.message)", .forbidden)
            case .unauthorized where route.command != nil:
                return ("Auth info is missing for the command", .unauthorized)
            case .unauthorized:
                return (
                    "This is for administrators. Log in as one. To create the first, set "
                        + "DigestAuthenticationProvider.superDigest in zoo.cfg, or name a user in the key "
                        + "administrators. See docs/access.md.",
                    .unauthorized
                )
            }
        }
    }

    /// The console changes nothing without an unlocked login, which guards against accidents.
    private func refusalToWrite(_ principal: AdminPrincipal) -> (String, HTTPResponseStatus)? {
        if let reason = principal.refusalOfNodes { return (reason, .unauthorized) }
        if let refusal = principal.refusalToUnlock(by: monitor) { return refusal }
        let left = principal.login?.unlockedMilliseconds(at: Clock.now.monotonicMilliseconds) ?? 0
        return left > 0 ? nil : ("Writing is locked. Unlock it first.", .forbidden)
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
