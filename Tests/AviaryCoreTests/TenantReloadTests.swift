import AviaryWire
import NIOCore
import TestSupport
import Testing

@testable import AviaryCore

@Suite(.unit)
struct TenantReloadTests {
    private let harness = CoreHarness()
    private let byPath = Tenant(name: "path", scope: .subtree("app"))
    private let byHost = Tenant(
        name: "host", scope: .identity(Identity(scheme: "ip", id: "127.0.0.1")))

    private var counts: [[Int?]] {
        harness.core.tenantUsage.map {
            [$0.usage.connections, $0.usage.watches, $0.usage.ephemerals]
        }
    }

    @Test func `existing connections, watches and ephemeral nodes follow the tenants`() {
        let client = harness.client()
        _ = client.create("/app")
        _ = client.create("/app/a", flags: 1)
        for path in ["/app/x", "/other"] { _ = client.exists(path, watch: true) }
        harness.reload([byPath])
        #expect(counts == [[0, 1, 1]])
        harness.reload([byPath, byHost])
        _ = client.create("/b", flags: 1)
        harness.reload([byHost])
        #expect(counts == [[1, 2, 2]])
        _ = client.ask(.closeSession)
        client.disconnect()
        #expect(counts == [[0, 0, 0]])
    }

    @Test func `a new rate delays a connected client, and its removal releases the client`() {
        let client = harness.client()
        var limited = byHost
        limited.requestsPerSecond = 1
        harness.reload([limited])
        for _ in 0..<10 { client.send(.exists) { $0.writeRead("/", watch: false) } }
        #expect(client.replies().count { $0.xid > 0 } == 2)
        harness.reload([])
        #expect(client.isListed)
        #expect(client.replies().count { $0.xid > 0 } == 8)
    }

    @Test func `writes in flight survive the removal of their tenant`() {
        harness.reload([byHost, byPath])
        let client = harness.client()
        _ = client.create("/app")
        harness.persistsAtOnce = false
        client.send(.create) { $0.writeCreate("/app/a", flags: 1) }
        var limited = byPath
        limited.ephemerals = 1
        harness.reload([limited])
        client.send(.create) { $0.writeCreate("/app/b", flags: 1) }
        harness.persist()
        #expect(client.replies().map(\.error) == [0, ZooKeeperError.systemError.rawValue])
    }
}
