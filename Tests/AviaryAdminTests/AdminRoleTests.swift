import AviaryCore
import AviaryDigests
import AviaryWire
import NIOHTTP1
import TestSupport
import Testing

@testable import AviaryAdmin
@testable import AviaryConfiguration
@testable import AviaryServer

/// Every row of the table, for every kind of visitor.
@Suite(.sessions)
struct AdminRoleTests {
    private enum Caller: CaseIterable {
        case anonymous, wrongPassword, user, unlockedUser, superuser, unlockedSuperuser
    }

    private static let unlocked: [Caller] = [.unlockedUser, .unlockedSuperuser]
    private static let administrators: [Caller] = [.superuser, .unlockedSuperuser]

    /// Written apart from the table, so that a new row or a changed role needs a decision here.
    private static func expected(enforcesLogins: Bool) -> [String: [Caller]] {
        let groups: [(String, String, [Caller])] = [
            ("GET", "/metrics /livez /readyz / /console/* /commands /commands/*", Caller.allCases),
            (
                "GET", "state events ensemble sessions watches storage findings settings login",
                Caller.allCases
            ),
            ("GET", "/commands/hash", Caller.allCases),
            ("POST", "login logout unlock lock", Caller.allCases),
            (
                "GET", "children node owner below search export",
                Array(Caller.allCases.dropFirst(enforcesLogins ? 1 : 0))
            ),
            ("POST", "create set acl delete", unlocked),
            ("GET", "load", Caller.allCases),
            // A grant may name any caller, so the stream itself refuses the others.
            ("GET", "changes", Caller.allCases),
            ("POST", "/commands/shed /commands/shed_connections", administrators),
            ("POST", "close", [.unlockedSuperuser]),
            ("GET", "history compare /commands/snapshot /commands/snap", administrators),
            ("POST", "compare /commands/restore /commands/rest", administrators),
        ]
        return Dictionary(
            uniqueKeysWithValues: groups.flatMap { method, paths, callers in
                paths.split(separator: " ").map {
                    ("\(method) \($0.first == "/" ? "" : "/api/")\($0)", callers)
                }
            })
    }

    private static func request(
        _ method: HTTPMethod, _ path: String, _ more: [(String, String)] = []
    ) -> AdminRequest {
        let headers = HTTPHeaders(more + [("Content-Type", "application/json")])
        var request = AdminRequest(
            HTTPRequestHead(version: .http1_1, method: method, uri: path, headers: headers))
        request.remote = RemoteAddress(host: "127.0.0.1", port: 1)
        return request
    }

    private static func headers(of caller: Caller, _ routes: AdminRoutes) -> [(String, String)] {
        if caller == .anonymous { return [] }
        let user = [.user, .unlockedUser].contains(caller) ? "bob" : "super"
        let password = caller == .wrongPassword ? "wrong" : "secret"
        var login = request(.POST, "/api/login")
        login.body = Array(#"{"user": "\#(user)", "password": "\#(password)"}"#.utf8)
        let cookie = [
            ("Cookie", String(routes.response(to: login).headers[0].1.prefix { $0 != ";" }))
        ]
        if unlocked.contains(caller) {
            #expect(routes.response(to: request(.POST, "/api/unlock", cookie)).status == .ok)
        }
        return cookie
    }

    /// Nil: it is admitted.
    private static func refusal(of request: AdminRequest, _ routes: AdminRoutes) -> UInt? {
        var request = request
        do throws(AdminResponse) {
            _ = try routes.admit(&request)
            return nil
        } catch {
            return error.status.code
        }
    }

    @Test(arguments: [false, true])
    func `each route admits its callers, methods and bodies, and no others`(enforcesLogins: Bool)
        async throws
    {
        let directory = try TemporaryDirectory()
        var configuration = ServerConfiguration(
            dataDir: directory.path, clientPort: 0, clientPortAddress: "127.0.0.1")
        configuration.security.superDigest = Secret("super:lK75jTNcA+U9vtVEw5vB51mj/w4=")
        configuration.security.enforceAuthEnabled = enforcesLogins
        configuration.security.enforceAuthSchemes = "digest"
        try await withServer(configuration) { server in
            let routes = AdminRoutes(
                monitor: server.monitor, heartbeat: Heartbeat(server.monitor),
                browserGuard: BrowserGuard(isLocal: true), commandPath: "/commands")
            let callers = Caller.allCases.map { ($0, Self.headers(of: $0, routes)) }
            let expected = Self.expected(enforcesLogins: enforcesLogins)
            #expect(expected.count == routes.table.count)
            #expect(Action.allCases.flatMap(\.row.routes).sorted() == expected.keys.sorted())
            for row in routes.table {
                let name = "\(row.method) \(row.path)"
                let status = { Self.refusal(of: Self.request(row.method, row.path, $0), routes) }
                #expect(
                    callers.filter { status($0.1) == nil }.map(\.0) == expected[name], "\(name)")
                let best = callers[callers.count - 1].1
                #expect(
                    Self.refusal(of: Self.request(.DELETE, row.path, best), routes) == 405,
                    "\(name)")
                #expect(status(best + [("Sec-Fetch-Site", "cross-site")]) == 403, "\(name)")
                if row.method == .POST {
                    #expect(status(best + [("Origin", "http://other")]) == 403, "\(name)")
                }
                if case .json(let limit) = row.body {
                    #expect(status(best + [("Content-Length", "\(limit + 1)")]) == 413, "\(name)")
                }
            }
        }
    }
}
