import AviaryClient
import AviaryRecipes
import AviaryTesting
import Programs
import Synchronization
import Testing

@testable import MidoNet
@testable import MidoNetStorage

struct ARPBrokerTests {
    /// Neighbours that answer, and a clock that the test sets.
    private final class Neighbours: Sendable {
        let requests = Mutex<[String]>([])
        let now = Atomic<Int64>(1_000_000)

        func pass(seconds: Int64) { now.add(seconds * 1000, ordering: .relaxed) }
    }

    /// - Parameter period: by default so long that no request is repeated, however slow the machine is.
    private func withBrokers(
        _ count: Int, _ neighbours: Neighbours, period: Duration = .seconds(3600),
        _ body: ([(zk: ZooKeeper, part: ARPBroker)]) async throws -> Void
    ) async throws {
        try await TestingServer.withServer { server in
            try await Fleet.withParts(count, server.connectString) { zk, _, use in
                try await ARPBroker.withBroker(
                    zk, root: "/midonet", device: .router("r1"), period: period,
                    now: { neighbours.now.load(ordering: .relaxed) },
                    ask: { address in neighbours.requests.withLock { $0.append(address) } }, use)
            } _: {
                try await body($0)
            }
        }
    }

    private let table: Path = "/midonet/zoom/0/tables/Router/r1/arp_table"

    @Test func `a hundred packets to an unknown address take one request and one write`()
        async throws
    {
        let neighbours = Neighbours()
        try await withBrokers(2, neighbours) { hosts in
            let (first, second) = (hosts[0].part, hosts[1].part)
            try await withThrowingTaskGroup(of: String?.self) { packets in
                for _ in 0..<100 { packets.addTask { try await first.mac(of: "10.0.0.1") } }
                try await eventually("it is asked for") {
                    neighbours.requests.withLock { !$0.isEmpty }
                }
                try await first.heard("aa:bb", from: "10.0.0.1")
                for try await mac in packets { #expect(mac == "aa:bb") }
            }
            #expect(neighbours.requests.withLock { $0 } == ["10.0.0.1"])
            #expect(try await hosts[0].zk.exists(table)?.cversion == 1)
            try await eventually("the other host knows it") {
                try await second.mac(of: "10.0.0.1") == "aa:bb"
            }
        }
    }

    @Test func `an entry is rewritten only when stale, and one copy remains`() async throws {
        let neighbours = Neighbours()
        try await withBrokers(2, neighbours) { hosts in
            for host in hosts { try await host.part.heard("aa:bb", from: "10.0.0.1") }
            // Both were asked before the first entry had come to the second.
            let written = try await entries(hosts[0].zk)
            for host in hosts { try await host.part.heard("aa:bb", from: "10.0.0.1") }
            #expect(try await entries(hosts[0].zk).isSubset(of: written))
            neighbours.pass(seconds: 72)
            _ = try await hosts[1].part.mac(of: "10.0.0.1")
            #expect(neighbours.requests.withLock { $0 } == ["10.0.0.1"])
            for host in hosts { try await host.part.heard("aa:bb", from: "10.0.0.1") }
            try await eventually("one new entry is left") {
                let entries = try await entries(hosts[0].zk)
                return entries.count == 1 && entries.isDisjoint(with: written)
            }
        }
    }

    private func entries(_ zk: ZooKeeper) async throws -> Set<String> {
        Set(try await zk.getChildren(table))
    }

    @Test func `expired entries are removed, and an unanswered lookup gives up`() async throws {
        let neighbours = Neighbours()
        try await withBrokers(2, neighbours, period: .milliseconds(20)) { hosts in
            try await hosts[0].part.heard("aa:bb", from: "10.0.0.1")
            try await hosts[1].part.heard("cc:dd", from: "10.0.0.2")
            neighbours.pass(seconds: 90)
            try await eventually("nothing is left") { try await entries(hosts[0].zk).isEmpty }
            #expect(try await hosts[0].part.mac(of: "10.0.0.9") == nil)
            #expect(neighbours.requests.withLock { $0.count } == 6)
        }
    }
}
