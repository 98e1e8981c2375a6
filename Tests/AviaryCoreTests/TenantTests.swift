import AviaryWire
import NIOCore
import TestSupport
import Testing

@testable import AviaryCore

@Suite(.unit)
struct TenantTests {
    private static let refused = ZooKeeperError.systemError.rawValue
    private static let byAddress = Tenant.Scope.identity(Identity(scheme: "ip", id: "10.0.0.0/8"))
    private static let byPath = Tenant.Scope.subtree("app")

    /// The tenant is the clients in 10.0.0.0/8, or the subtree /app.
    private func server(_ scope: Tenant.Scope, _ change: (inout Tenant) -> Void) -> CoreHarness {
        var tenant = Tenant(name: "app", scope: scope)
        change(&tenant)
        let harness = CoreHarness { $0.tenants = [tenant] }
        _ = harness.client(timeout: 40_000).create("/app", String(repeating: "x", count: 1000))
        harness.advance(milliseconds: 1000)
        return harness
    }

    private func usage(_ harness: CoreHarness) -> TenantUsage { harness.core.tenantUsage[0].usage }

    /// How many replies each client gets in this time.
    private func run(_ clients: [TestClient], milliseconds: Int) -> [Int] {
        var counts = clients.map { _ in 0 }
        for _ in 0..<milliseconds / 10 {
            clients[0].harness.advance(milliseconds: 10)
            for (index, client) in clients.enumerated() {
                counts[index] += client.replies().count { $0.xid > 0 }
            }
        }
        return counts
    }

    private func flood(_ client: TestClient, count: Int) {
        var frames = ByteBuffer()
        for xid in 1...Int32(count) {
            frames.writeImmutableBuffer(
                client.frame(.getData, xid: xid) { $0.writeRead("/app", watch: false) })
        }
        client.send(frames)
    }

    @Test(arguments: [byAddress, byPath])
    func `a read behind a write is charged its real bytes`(scope: Tenant.Scope) {
        let harness = server(scope) { _ in }
        let client = harness.client(host: "10.0.0.1")
        let before = usage(harness).bytes
        harness.persistsAtOnce = false
        client.send(.create) { $0.writeCreate("/app/a") }
        client.send(.multiRead) { body in
            MultiHeader(type: OpCode.getData.rawValue, done: false, error: -1).write(to: &body)
            body.writeRead("/app", watch: false)
            MultiHeader.end.write(to: &body)
        }
        harness.persist()
        #expect(client.replies().map(\.error) == [0, 0])
        #expect((1000...1300).contains(usage(harness).bytes - before))
    }

    @Test(arguments: [byAddress, byPath])
    func `connections share a request rate evenly, and others do not wait`(scope: Tenant.Scope) {
        let harness = server(scope) { $0.requestsPerSecond = 100 }
        let clients = (1...4).map { harness.client(host: ByteString("10.0.0.\($0)")) }
        for client in clients { flood(client, count: 1000) }
        let burst = clients.map { $0.replies().count { $0.xid > 0 } }.reduce(0, +)
        #expect((100...102).contains(burst))
        let counts = run(clients, milliseconds: 4000)
        #expect(counts.allSatisfy { (99...101).contains($0) }, "\(counts)")
        #expect(harness.client().exists("/zookeeper")?.error == 0)
        #expect(usage(harness).delayedRequests >= 400)
    }

    @Test func `replies count towards the byte rate`() {
        let harness = server(Self.byPath) { $0.bytesPerSecond = 11_000 }
        let client = harness.client()
        flood(client, count: 1000)
        _ = client.replies()
        #expect((38...41).contains(run([client], milliseconds: 4000)[0]))
    }

    @Test func `a tenant limited to one byte a second gets replies and keeps its session`() {
        let harness = server(Self.byAddress) { $0.bytesPerSecond = 1 }
        let client = harness.client(timeout: 4000, host: "10.0.0.1")
        flood(client, count: 1000)
        for _ in 0..<30 { #expect(run([client], milliseconds: 600)[0] >= 1) }
        #expect(!client.isClosed && harness.core.statistics.sessionsExpired == 0)
    }

    @Test func `a multi is charged to the subtree of each operation`() {
        let harness = server(Self.byPath) { _ in }
        let before = usage(harness).requests
        let operations: [MultiRequest.Operation] = ["/zookeeper", "/app", "/app"].map {
            .check(VersionRequest(path: $0, version: -1))
        }
        _ = harness.client().ask(.multi) { MultiRequest(operations: operations).write(to: &$0) }
        #expect(usage(harness).requests == before + 1)
    }

    @Test func `a connection over the limit keeps its session and is served once one closes`() {
        let harness = server(Self.byAddress) { $0.connections = 1 }
        let (first, second) = (harness.client(host: "10.0.0.1"), harness.client(host: "10.0.0.2"))
        #expect(first.get("/app")?.error == 0)
        #expect(second.get("/app")?.error == Self.refused)
        #expect(second.ask(.ping)?.error == 0)
        first.disconnect()
        #expect(second.get("/app")?.error == 0)
        second.disconnect()
        #expect(usage(harness).connections == 0)
    }

    @Test func `a certificate with too many connections gets no new session`() throws {
        var tenant = Tenant(name: "app", scope: .identity(Identity(scheme: "x509", id: "CN=app")))
        tenant.connections = 1
        let harness = CoreHarness { $0.tenants = [tenant] }
        let clients = try (0..<2).map { _ in
            let client = try #require(harness.connect())
            harness.core.identify(client.id, as: [Identity(scheme: "x509", id: "CN=app")])
            client.shake()
            return client
        }
        #expect(clients.map { $0.connectResponse() != nil } == [true, false])
        #expect(clients[1].isClosed && usage(harness).refusals == 1)
    }

    @Test func `a login moves a connection from the default tenant to its own`() {
        let everyone = Tenant(
            name: "all", scope: .identity(Identity(scheme: "world", id: "anyone")))
        let user = Tenant(
            name: "bob", scope: .identity(Identity(scheme: "digest", id: "bob:BOB:PW")))
        let harness = CoreHarness { $0.tenants = [everyone, user] }
        let client = harness.client()
        #expect(harness.core.tenantUsage.map(\.usage.connections) == [1, 0])
        _ = client.ask(.auth) {
            $0.writeInteger(Int32(0))
            $0.writeText("digest")
            $0.writeText("bob:pw")
        }
        _ = client.exists("/")
        #expect(harness.core.tenantUsage.map(\.usage.connections) == [0, 1])
    }

    @Test(arguments: [byAddress, byPath])
    func `a tenant's watches count against its limit until they fire or disconnect`(
        scope: Tenant.Scope
    ) {
        let harness = server(scope) { $0.watches = 2 }
        let client = harness.client(host: "10.0.0.1")
        #expect(client.get("/app", watch: true)?.error == 0)
        #expect(client.exists("/app/a", watch: true)?.error == ZooKeeperError.noNode.rawValue)
        #expect(client.exists("/app/b", watch: true)?.error == Self.refused)
        #expect(client.children("/app", watch: true)?.error == 0)
        _ = harness.client().create("/app/a")
        #expect(usage(harness).watches == 1)
        #expect(client.get("/app/a", watch: true)?.error == 0)
        client.disconnect()
        #expect(usage(harness).watches == 0)
    }

    @Test(arguments: [byAddress, byPath])
    func `ephemeral nodes are limited, also while they are in flight`(scope: Tenant.Scope) {
        let harness = server(scope) { $0.ephemerals = 3 }
        let (first, second) = (harness.client(host: "10.0.0.1"), harness.client(host: "10.0.0.2"))
        harness.persistsAtOnce = false
        for number in 0..<5 { first.send(.create) { $0.writeCreate("/app/\(number)", flags: 1) } }
        harness.persistsAtOnce = true
        harness.persist()
        #expect(first.replies().map(\.error) == [0, 0, 0, Self.refused, Self.refused])
        #expect(second.create("/app/e", flags: 3)?.error == Self.refused)
        #expect(second.create("/app/persistent")?.error == 0)
        _ = second.delete("/app/0")
        #expect(second.create("/app/e", flags: 3)?.error == 0)
        _ = first.ask(.closeSession)
        #expect(usage(harness).ephemerals == 1)
        harness.core.checkInvariants()
    }

    @Test(arguments: [byAddress, byPath])
    func `a delete in flight makes room for an ephemeral node, unless it fails`(scope: Tenant.Scope)
    {
        let harness = server(scope) { $0.ephemerals = 1 }
        let client = harness.client(host: "10.0.0.1")
        #expect(client.create("/app/e", flags: 1)?.error == 0)
        harness.persistsAtOnce = false
        for (version, path) in [(7, "/app/f"), (-1, "/app/e")] as [(Int32, String)] {
            client.send(.delete) {
                $0.writeJute(Array("/app/e".utf8))
                $0.writeInteger(version)
            }
            client.send(.create) { $0.writeCreate(path, flags: 1) }
        }
        client.send(.create) { $0.writeCreate("/app/g", flags: 1) }
        harness.persistsAtOnce = true
        harness.persist()
        let badVersion = ZooKeeperError.badVersion.rawValue
        #expect(client.replies().map(\.error) == [badVersion, Self.refused, 0, 0, Self.refused])
        #expect(usage(harness).ephemerals == 1)
    }
}
