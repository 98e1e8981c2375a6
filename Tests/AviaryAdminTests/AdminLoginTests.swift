import AviaryCore
import AviaryWire
import NIOHTTP1
import TestSupport
import Testing

@testable import AviaryAdmin
@testable import AviaryServer

@Suite(.sessions)
struct AdminLoginTests {
    private static let bob = #"{"user": "bob", "password": "secret"}"#

    private static func request(
        _ path: String, _ headers: HTTPHeaders = [:], method: HTTPMethod = .GET, body: String = "",
        from host: ByteString = "127.0.0.1"
    ) -> AdminRequest {
        var headers = headers
        if method == .POST && !headers.contains(name: "Content-Type") {
            headers.add(name: "Content-Type", value: "application/json")
        }
        var request = AdminRequest(
            HTTPRequestHead(version: .http1_1, method: method, uri: path, headers: headers))
        request.body = Array(body.utf8)
        request.remote = RemoteAddress(host: host, port: 1)
        return request
    }

    private func withRoutes(_ body: (AdminRoutes) throws -> Void) async throws {
        let directory = try TemporaryDirectory()
        try await withServer(in: directory.path) { server in
            try body(
                AdminRoutes(
                    monitor: server.monitor, heartbeat: Heartbeat(server.monitor),
                    browserGuard: BrowserGuard(isLocal: false), commandPath: "/commands"))
        }
    }

    @Test func `a remote login requires TLS, and a loopback login does not`() async throws {
        try await withRoutes { routes in
            func logIn(from host: ByteString, isEncrypted: Bool = false) -> AdminResponse {
                var request = Self.request("/api/login", method: .POST, body: Self.bob, from: host)
                request.isEncrypted = isEncrypted
                return routes.response(to: request)
            }
            #expect(logIn(from: "10.0.0.5").status == .forbidden)
            #expect(logIn(from: "127.0.0.1").status == .ok)
            #expect(logIn(from: "0:0:0:0:0:0:0:1").headers[0].1.hasSuffix("; SameSite=Strict"))
            #expect(logIn(from: "10.0.0.5", isEncrypted: true).headers[0].1.hasSuffix("; Secure"))
        }
    }

    @Test func `a login expires when idle, and the oldest is evicted at the limit`() {
        let logins = ConsoleLogins()
        let first = logins.add("bob", [], at: 0)
        let idle = ConsoleLogins.idleMilliseconds
        #expect(logins.login(first, at: idle - 1)?.user == "bob")
        #expect(logins.login(first, at: idle) == nil)
        for number in 1...ConsoleLogins.maximumLogins {
            _ = logins.add("other \(number)", [], at: Int64(number))
        }
        #expect(logins.login(first, at: 1) == nil)
    }

    @Test func `activity extends a login but does not revive an expired one`() {
        let logins = ConsoleLogins()
        let token = logins.add("bob", [], at: 0)
        let request = Self.request("/", ["Cookie": "aviary-0=\(token)"])
        let idle = ConsoleLogins.idleMilliseconds
        logins.use(request, at: idle - 1)
        #expect(logins.login(of: request, at: idle) != nil)
        logins.use(request, at: 2 * idle)
        #expect(logins.login(of: request, at: 2 * idle) == nil)
    }

    @Test func `a certificate login's cookie is valid only with that certificate`() {
        let logins = ConsoleLogins()
        let token = logins.add("CN=alice", [], certificate: "CN=alice", at: 0)
        var request = Self.request("/", ["Cookie": "aviary-0=\(token)"])
        #expect(logins.login(of: request, at: 0) == nil)
        request.certificate = "CN=bob"
        #expect(logins.login(of: request, at: 0) == nil)
        // Nor does it do anything to the login.
        logins.unlock(request, at: 0)
        request.certificate = "CN=alice"
        #expect(logins.login(of: request, at: 0)?.unlockedMilliseconds(at: 0) == 0)
    }

    @Test func `a flood of unverified logins does not evict a verified one`() {
        let logins = ConsoleLogins()
        let token = logins.add("operator", [], isProven: true, at: 0)
        for number in 1...2 * ConsoleLogins.maximumLogins {
            _ = logins.add("user \(number)", [], at: 1)
        }
        #expect(logins.login(token, at: 1)?.user == "operator")
    }

    @Test func `each port of a host has a cookie of its own`() {
        let logins = ConsoleLogins()
        let token = logins.add("bob", [], at: 0)
        let find = { (host: String, cookie: String) in
            logins.login(of: Self.request("/", ["Host": host, "Cookie": cookie]), at: 0)?.user
        }
        #expect(find("localhost:8080", "theme=dark; aviary-8080=\(token)") == "bob")
        #expect(find("[::1]:8080", "aviary-8080=\(token)") == "bob")
        #expect(find("localhost:8081", "aviary-8080=\(token)") == nil)
        #expect(find("localhost:8080", "aviary-8080=\(token.dropLast())") == nil)
        #expect(find("localhost", "aviary-0=\(token)") == "bob")
    }

    @Test func `invalid credentials get 401, and unprivileged ones get 403`() async throws {
        try await withRoutes { routes in
            let status = { (header: String) in
                routes.response(to: Self.request("/commands/snapshot", ["Authorization": header]))
                    .status
            }
            for refused in ["Basic c3VwZXI6dGVzdA==", "x509", "digest", ""] {
                #expect(status(refused) == .unauthorized, "\(refused)")
            }
            // The address alone names nobody.
            #expect(status("ip") == .forbidden)
            #expect(status("digest bob:a secret") == .forbidden)
        }
    }

    @Test(arguments: ["/api/login", "/api/compare"])
    func `a cross-origin POST gets 403 with a JSON explanation`(path: String) async throws {
        let headers: HTTPHeaders = ["Host": "localhost:8080", "Origin": "http://other.example"]
        try await withRoutes { routes in
            let response = routes.response(to: Self.request(path, headers, method: .POST))
            #expect(response.status == .forbidden)
            #expect(response.contentType == "application/json")
            #expect(response.body.contains("Cross-origin"))
        }
    }

    @Test func `cross-origin and non-JSON writes are refused`() {
        let guardian = BrowserGuard(isLocal: false)
        let isRefused = { (headers: HTTPHeaders) in
            guardian.refusal(ofWrite: Self.request("/api/set", headers, method: .POST)) != nil
        }
        #expect(!isRefused([:]))
        #expect(!isRefused(["Host": "zk1:8080", "Origin": "http://zk1:8080"]))
        #expect(!isRefused(["Content-Type": "application/json; charset=utf-8"]))
        // A proxy may call the server by another name than the browser does.
        #expect(
            !isRefused([
                "Host": "zk1", "Origin": "https://console.example", "Sec-Fetch-Site": "same-origin",
            ]))
        #expect(isRefused(["Host": "zk1:8080", "Origin": "http://zk1:8081"]))
        #expect(isRefused(["Host": "zk1:8080", "Origin": "null"]))
        #expect(isRefused(["Content-Type": "text/plain"]))
    }
}
