import AviaryClient
import AviaryRecipes
import AviaryTesting
import Programs
import Synchronization
import Testing

@testable import MidoNet
@testable import MidoNetStorage

struct HealthMonitorTests {
    /// Members that are well, by name, and who has asked them.
    private final class Members: Sendable {
        let ill = Mutex<Set<String>>([])
        let askers = Mutex<[String: String]>([:])
    }

    private func withMonitors(
        hasHostForEachPool: Bool = false,
        _ body: (TestingServer, [ZooKeeper], Members) async throws -> Void
    ) async throws {
        try await TestingServer.withServer { server in
            let members = Members()
            try await Fleet.withHosts(3, server.connectString) { zk, host in
                let monitor = HealthMonitor(
                    zk: zk, host: host, root: Lab.root, period: .milliseconds(10),
                    hasHostForEachPool: hasHostForEachPool)
                try await monitor.run { pool, member in
                    members.askers.withLock { $0[pool.id] = host }
                    return members.ill.withLock { !$0.contains(member) }
                }
            } _: { sessions in
                try await sessions[0].topology.transaction { transaction in
                    try await transaction.create(Pool(id: "web", members: ["a", "b"]))
                    try await transaction.create(Pool(id: "mail", members: ["c"]))
                }
                try await body(server, sessions, members)
            }
        }
    }

    private func status(_ zk: ZooKeeper, _ member: String) async throws -> String? {
        try await zk.said(.status, of: "PoolMember", member)
    }

    @Test func `an unhealthy member is marked inactive, even after the monitor fails over`()
        async throws
    {
        try await withMonitors { server, sessions, members in
            for member in ["a", "b", "c"] {
                try await eventually("\(member) is well") {
                    try await status(sessions[0], member) == "ACTIVE"
                }
            }
            let other = Lab.root.state(.status, of: "PoolMember", "b", by: ClusterView.namespace)
            let before = try await sessions[0].exists(other)
            members.ill.withLock { _ = $0.insert("a") }
            try await eventually("it is ill") {
                try await status(sessions[0], "a") == "INACTIVE"
            }
            #expect(try await sessions[0].exists(other) == before)
            try await sessions[0].topology.transaction { try await $0.delete(Pool.self, "mail") }
            try await eventually("nothing is said of it") {
                try await status(sessions[0], "c") == nil
            }
            let asker = try #require(members.askers.withLock { $0["web"] })
            members.askers.withLock { $0 = [:] }
            let number = try #require(Int(asker.suffix(1)))
            try await server.expireSession(sessions[number].sessionID)
            let reader = sessions[(number + 1) % 3]
            try await eventually("the next host asks, and only those that there are") {
                members.askers.withLock { $0["web"] } != asker
                    && members.askers.withLock { $0["mail"] } == nil
            }
            try await eventually("it says the same") {
                let texts = try await [status(reader, "a"), status(reader, "b")]
                return texts == ["INACTIVE", "ACTIVE"]
            }
        }
    }

    @Test func `with one monitor per pool, a pool's monitor fails over`() async throws {
        try await withMonitors(hasHostForEachPool: true) { server, sessions, members in
            for _ in 0..<2 {
                try await eventually("both have one") {
                    members.askers.withLock { $0.count } == 2
                }
                let asker = try #require(members.askers.withLock { $0["web"] })
                let number = try #require(Int(asker.suffix(1)))
                try await server.expireSession(sessions[number].sessionID)
                try await eventually("another takes over") {
                    members.askers.withLock { $0["web"] } != asker
                }
            }
        }
    }
}
