import AviaryClient
import AviaryRecipes
import AviaryTesting
import Programs
import Synchronization
import Testing

@testable import MidoNet
@testable import MidoNetStorage

struct ContainerSchedulerTests {
    /// Hosts with these capacities, and two nodes of the cluster that could be the scheduler.
    private func withHosts(
        _ capacities: [ContainerCapacity], limits: ContainerPlacement.Limits = .init(),
        container:
            @escaping @Sendable (ServiceContainer, ContainerHost.Report) async throws -> Void,
        _ body: (
            _ server: TestingServer, _ hosts: [ZooKeeper], _ nodes: [ZooKeeper]
        ) async throws -> Void
    ) async throws {
        try await TestingServer.withServer { server in
            try await Fleet.withHosts(capacities.count, server.connectString) { zk, host in
                let capacity = capacities[Int(host.suffix(1)) ?? 0]
                try await ContainerHost(zk: zk, host: host, root: Lab.root, capacity: capacity)
                    .run(container)
            } _: { hosts in
                try await Fleet.withHosts(2, server.connectString) { zk, node in
                    try await ContainerScheduler(zk: zk, node: node, root: Lab.root, limits: limits)
                        .run()
                } _: {
                    try await body(server, hosts, $0)
                }
            }
        }
    }

    /// A container that has nothing to do but run.
    private func run(_ container: ServiceContainer, _ report: ContainerHost.Report) async throws {
        let host = container.host ?? ""
        func status(_ code: ContainerStatus.Code) -> ContainerStatus {
            ContainerStatus(
                code: code, host: host, namespace: "vpn-\(container.id)", interface: "vpn0")
        }
        try await report(status(.running))
        do {
            try await untilCancelled()
        } catch {
            try await report(status(.stopping))
            throw error
        }
    }

    private func status(
        _ zk: ZooKeeper, _ id: String, on host: String
    ) async throws -> ContainerStatus? {
        let text = try await zk.said(.status, of: "ServiceContainer", id, by: host) ?? ""
        return text.isEmpty ? nil : try Codec.json.decode(Array(text.utf8))
    }

    /// Where a container runs, once it does.
    private func waitUntilRunning(
        _ zk: ZooKeeper, _ id: String, _ isWanted: (String) -> Bool = { _ in true }
    ) async throws -> String {
        var found = ""
        try await eventually("\(id) runs") {
            guard let host = try await zk.topology.get(ServiceContainer.self, id)?.host,
                isWanted(host), try await status(zk, id, on: host)?.code == .running
            else { return false }
            found = host
            return true
        }
        return found
    }

    @Test func `containers are placed by host capacity and placement constraints`() async throws {
        let capacities = [
            ContainerCapacity(), ContainerCapacity(weight: 0), ContainerCapacity(quota: 0),
            ContainerCapacity(quota: 2), ContainerCapacity(),
        ]
        try await withHosts(capacities, container: run) { _, hosts, _ in
            let zk = hosts[0]
            try await OwnedState(zk, at: Lab.states, namespace: "host-4")
                .set(.active, of: "Port", "p1", to: "eth0")
            try await zk.topology.transaction { transaction in
                for id in 0..<6 {
                    try await transaction.create(
                        ServiceContainer(id: "\(id)", policy: .leastLoaded))
                }
            }
            var counts: [String: Int] = [:]
            for id in 0..<6 { counts[try await waitUntilRunning(zk, "\(id)"), default: 0] += 1 }
            #expect(counts == ["host-0": 2, "host-3": 2, "host-4": 2])
            try await zk.topology.transaction { transaction in
                try await transaction.create(
                    ServiceContainer(id: "h", hosts: ["host-0", "host-1"]))
                try await transaction.create(ServiceContainer(id: "p", ports: ["p0", "p1"]))
            }
            #expect(try await waitUntilRunning(zk, "h") == "host-0")
            #expect(try await waitUntilRunning(zk, "p") == "host-4")
            let status = ContainerStatus(
                code: .running, host: "host-4", namespace: "vpn-p", interface: "vpn0")
            #expect(try await self.status(zk, "p", on: "host-4") == status)
        }
    }

    @Test func `a new scheduler moves only containers that have lost their host`() async throws {
        let capacities = [ContainerCapacity(), ContainerCapacity(), ContainerCapacity()]
        try await withHosts(capacities, container: run) { server, hosts, nodes in
            let zk = nodes[1]
            try await zk.topology.transaction { transaction in
                for id in 0..<4 { try await transaction.create(ServiceContainer(id: "\(id)")) }
            }
            for id in 0..<4 { _ = try await waitUntilRunning(zk, "\(id)") }
            try await zk.topology.transaction { transaction in
                var container = try await transaction.get(ServiceContainer.self, "0")
                container.host = "host-2"
                try await transaction.update(container)
            }
            _ = try await waitUntilRunning(zk, "0") { $0 == "host-2" }
            let before = try await zk.topology.all(ServiceContainer.self)

            let latch = ContainerScheduler(zk: zk, node: "", root: Lab.root).latch
            let scheduler = try #require(try await latch.participants().first).session
            try await server.expireSession(scheduler)
            let reader = try #require(nodes.first { $0.sessionID != scheduler })
            try await reader.topology.transaction { try await $0.create(ServiceContainer(id: "4")) }
            _ = try await waitUntilRunning(reader, "4")
            #expect(try await reader.topology.all(ServiceContainer.self).prefix(4) == before[...])

            try await server.expireSession(hosts[2].sessionID)
            _ = try await waitUntilRunning(reader, "0") { $0 != "host-2" }
            for old in before where old.host != "host-2" {
                #expect(try await reader.topology.get(ServiceContainer.self, old.id) == old)
            }
        }
    }

    @Test func `a container that fails to start moves to the next host`() async throws {
        let limits = ContainerPlacement.Limits(
            start: .milliseconds(300), exclusion: .seconds(3), pause: .milliseconds(500))
        try await withHosts(
            [ContainerCapacity(weight: 1000), ContainerCapacity()], limits: limits
        ) { container, report in
            struct NoSuchDevice: Error {}
            if container.host == "host-0" { throw NoSuchDevice() }
            try await run(container, report)
        } _: { _, hosts, _ in
            try await hosts[0].topology.transaction { transaction in
                try await transaction.create(ServiceContainer(id: "vpn"))
            }
            #expect(try await waitUntilRunning(hosts[0], "vpn") == "host-1")
        }
    }
}
