import AviaryWire
import NIOCore
import TestSupport
import Testing

@testable import AviaryCore

/// The limits of one of three members, as the sessions of the others resume there.
@Suite(.unit)
struct TenantRestartTests {
    private static let refused = ZooKeeperError.systemError.rawValue
    private let harness = CoreHarness()

    init() { harness.core.connections.tenants.memberCount = 3 }

    private func limit(_ change: (inout Tenant) -> Void) {
        var tenant = Tenant(name: "app", scope: .identity(Identity(scheme: "ip", id: "127.0.0.1")))
        change(&tenant)
        harness.reload([tenant])
    }

    private func resumed() throws -> TestClient {
        let first = try #require(harness.connect(host: "10.0.0.1"))
        first.shake()
        let session = try #require(first.connectResponse())

        let second = try #require(harness.connect())
        second.shake(session: session.session, password: session.password)
        try #require(second.connectResponse()?.session == session.session)
        return second
    }

    private func served(_ clients: [TestClient]) -> [Bool] {
        clients.map { $0.get("/")?.error == 0 }
    }

    /// How many of `count` new watches the client gets.
    private func watches(_ count: Int, by client: TestClient) -> Int {
        (0..<count).count { client.exists("/\($0)", watch: true)?.error != Self.refused }
    }

    private var usage: TenantUsage { harness.core.tenantUsage[0].usage }

    @Test func `resumed sessions leave new ones their limit, and all share that of all members`()
        throws
    {
        limit { $0.connections = 2 }
        var clients = try (0..<3).map { _ in try resumed() }
        clients += (0..<3).map { _ in harness.client() }
        #expect(served(clients) == [true, true, true, true, true, false])

        clients.removeLast().disconnect()
        clients += try (0..<2).map { _ in try resumed() }
        #expect(served(clients) == [true, true, true, true, true, true, false])

        // Another tenant makes the server count all connections again.
        harness.reload(
            harness.core.liveSettings.tenants + [Tenant(name: "b", scope: .subtree("b"))])
        #expect(served(clients) == [true, true, true, true, true, true, false])
        for client in clients { client.disconnect() }
        #expect(usage.connections == 0 && usage.fullness == 0)
    }

    @Test(arguments: [false, true])
    func `the watches of resumed sessions take nothing from those that began here`(
        limitsLater: Bool
    ) throws {
        if !limitsLater { limit { $0.watches = 10 } }
        let (moved, native) = (try resumed(), harness.client())
        #expect(watches(15, by: moved) == 15)
        limit { $0.watches = 10 }
        #expect(usage.fullness == 0.5)

        #expect(watches(12, by: native) == 10)
        #expect(watches(30, by: moved) == 20)
        moved.disconnect()
        #expect(usage.watches == 10 && usage.fullness == 1)
    }

    @Test func `the log names each limit once a minute`() {
        limit { ($0.watches, $0.ephemerals) = (1, 1) }
        let client = harness.client()
        #expect(watches(5, by: client) == 1)
        for number in 0..<5 { _ = client.create("/e\(number)", flags: 1) }

        let logged = harness.notices.compactMap {
            if case .tenantRefused(let refusal) = $0 { refusal } else { nil }
        }
        #expect(logged.map(\.limit) == [.watches, .ephemerals])
        #expect(logged.allSatisfy { $0.tenant == "app" && $0.allowed == 1 })
        #expect(usage.refusals == 8)
    }
}
