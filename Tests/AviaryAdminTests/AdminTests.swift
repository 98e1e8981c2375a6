import AviaryCore
import FoundationEssentials
import Logging
import NIOCore
import NIOEmbedded
import NIOHTTP1
import TestSupport
import Testing

@testable import AviaryAdmin
@testable import AviaryConfiguration
@testable import AviaryServer

@Suite(.sessions)
struct AdminTests {
    private static func request(
        _ uri: String, _ headers: HTTPHeaders = [:], method: HTTPMethod = .GET
    ) -> AdminRequest {
        AdminRequest(
            HTTPRequestHead(version: .http1_1, method: method, uri: uri, headers: headers))
    }

    /// The routes of a standalone server that serves.
    private func withRoutes(_ body: (AdminRoutes) throws -> Void) async throws {
        let directory = try TemporaryDirectory()
        try await withServer(in: directory.path) { server in
            let monitor = server.monitor
            try body(
                AdminRoutes(
                    monitor: monitor, heartbeat: Heartbeat(server.monitor),
                    browserGuard: BrowserGuard(isLocal: true), commandPath: "/commands"))
        }
    }

    /// What a live Apache server's page has, by role: s standalone, l leader, f follower, o observer.
    private static func families(on role: Character) throws -> [String: String] {
        let file = fixture("operations/families.tsv")
        let rows = try String(decoding: Data(contentsOf: file), as: UTF8.self).split(
            separator: "\n")
        var families: [String: String] = [:]
        for row in rows.dropFirst() {
            let cells = row.split(separator: "\t", omittingEmptySubsequences: false)
            guard cells.count == 5, cells[4].contains(role) else { continue }
            let isJava = cells[0].hasPrefix("jvm_") && cells[0] != "jvm_pause_time_ms"
            if !isJava { families[String(cells[0])] = String(cells[1]) }
        }
        return families
    }

    /// From 2.101.3 on, swift-nio fails the write of any body for HEAD, even an empty one.
    @Test(arguments: ["/livez", "/missing"])
    func `a response to HEAD has no body part`(path: String) async throws {
        try await withRoutes { routes in
            let channel = EmbeddedChannel()
            try channel.connect(to: SocketAddress(ipAddress: "127.0.0.1", port: 1)).wait()
            let limits = AdminLimits(timeout: .seconds(30), worker: .singleton)
            try channel.pipeline.syncOperations.addHandler(AdminHandler(channel, routes, limits))

            let head = HTTPRequestHead(
                version: .http1_1, method: .HEAD, uri: path, headers: ["Host": "localhost"])
            try channel.writeInbound(HTTPServerRequestPart.head(head))
            try channel.writeInbound(HTTPServerRequestPart.end(nil))
            channel.embeddedEventLoop.advanceTime(by: .seconds(1))

            guard case .head = try channel.readOutbound(as: HTTPServerResponsePart.self) else {
                Issue.record("the response has no head")
                return
            }
            #expect(try channel.readOutbound(as: HTTPServerResponsePart.self) == .end(nil))
            _ = try channel.finish()
        }
    }

    @Test func `a standalone server has every metric of Apache's, with its type`() async throws {
        let expected = try Self.families(on: "s")
        #expect(expected.count > 150)
        try await withRoutes { routes in
            let response = routes.response(to: Self.request("/metrics"))
            #expect(response.contentType == "text/plain; version=0.0.4; charset=utf-8")
            var types: [String: String] = [:]
            for line in response.body.split(separator: "\n") where line.hasPrefix("# TYPE ") {
                let words = line.split(separator: " ")
                #expect(types.updateValue(String(words[3]), forKey: String(words[2])) == nil)
            }
            for (name, type) in expected { #expect(types[name] == type, "\(name)") }

            // ZooKeeper 3.10 has renamed each counter, and added some.
            let renamed = expected.filter { $0.value == "counter" && !$0.key.hasSuffix("_total") }
                .map { "\($0.key)_total" }
            for name in renamed { #expect(types[name] == "counter", "\(name)") }
            for name in types.keys where expected[name] == nil && !renamed.contains(name) {
                #expect(
                    ["aviary_", "op_count_", "ttl_node_"].contains(where: name.hasPrefix), "\(name)"
                )
            }
        }
    }

    @Test func `samples can be chosen by name`() async throws {
        try await withRoutes { routes in
            let uri = "/metrics?name%5B%5D=znode_count&name[]=fsynctime_sum"
            let lines = routes.response(to: Self.request(uri)).body.split(separator: "\n")
            #expect(
                lines.filter { !$0.hasPrefix("#") }.map { $0.split(separator: " ")[0] }.sorted()
                    == ["fsynctime_sum", "znode_count"])
        }
    }

    @Test func `stat_reset leaves a Prometheus counter unchanged`() async throws {
        try await withRoutes { routes in
            let sample = {
                routes.response(to: Self.request("/metrics?name[]=response_bytes")).body
                    .split(separator: "\n").last
            }
            let before = sample()
            _ = routes.response(to: Self.request("/commands/stat_reset"))
            #expect(sample() == before)
        }
    }

    /// Recorded answers of a live Apache server: the same keys, with values of the same types.
    @Test(arguments: [
        "configuration", "connections", "connection_stat_reset", "dirs", "get_trace_mask",
        "initial_configuration", "is_read_only", "last_snapshot", "leader", "observers", "ruok",
        "server_stats", "stats", "stat_reset", "voting_view", "watch_summary", "watches",
        "watches_by_path", "zabstate", "monitor",
    ])
    func `commands answer with Apache's keys`(name: String) async throws {
        let file = fixture("operations/standalone/\(name).json")
        let recorded = try Self.keys(in: String(decoding: Data(contentsOf: file), as: UTF8.self))
        try await withRoutes { routes in
            let response = routes.response(to: Self.request("/commands/\(name)"))
            #expect(response.status == .ok)
            let own = try Self.keys(in: response.body)
            for (key, kind) in recorded { #expect(own[key] == kind, "\(key)") }
        }
    }

    /// The first level of an object, each key with the kind of its value.
    private static func keys(in text: String) throws -> [String: String] {
        var keys: [String: String] = [:]
        for line in text.split(separator: "\n") where line.hasPrefix("  \"") {
            let parts = line.dropFirst(3).split(separator: "\" : ", maxSplits: 1)
            guard parts.count == 2, let first = parts[1].first else { continue }
            // What depends on who has written before.
            if parts[0].contains("app_") || parts[0].hasSuffix("_per_namespace") { continue }
            keys[String(parts[0])] =
                first == "\"" ? "text" : first.isNumber || first == "-" ? "number" : String(first)
        }
        return keys
    }

    @Test func `cross-site requests and non-local Host headers are refused`() {
        let guardian = BrowserGuard(isLocal: true)
        let refusal = { (headers: HTTPHeaders) in
            guardian.refusal(of: Self.request("/commands/srst", headers))
        }
        #expect(refusal(["Host": "localhost:8080"]) == nil)
        #expect(refusal(["Host": "127.0.0.1:8080"]) == nil)
        #expect(refusal(["Host": "[::1]:8080", "Sec-Fetch-Site": "same-origin"]) == nil)
        #expect(refusal([:]) == nil)
        #expect(refusal(["Host": "rebound.example:8080"]) != nil)
        #expect(refusal(["Host": "127.0.0.1.example"]) != nil)
        #expect(refusal(["Host": "localhost", "Sec-Fetch-Site": "cross-site"]) != nil)
    }

    @Test func `secrets of a configuration are not shown`() throws {
        let path =
            "\(FileManager.default.temporaryDirectory.path)/aviary-\(UInt64.random(in: 0 ... .max)).cfg"
        try Data("dataDir=/data\nssl.keyStore.password=one two\nDigest.superDigest=x\n".utf8)
            .write(to: URL(filePath: path))
        defer { try? FileManager.default.removeItem(atPath: path) }
        var configuration = ServerConfiguration(dataDir: "/data", clientPort: 0)
        configuration.file = path
        let text = ConfigurationText(configuration).initialText
        #expect(
            text == "dataDir=/data\nssl.keyStore.password=(hidden)\nDigest.superDigest=(hidden)\n")
    }
}
