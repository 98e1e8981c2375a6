import AviaryClient
import AviaryRecipes
import AviaryTesting
import Programs
import Testing

@testable import MidoNet
@testable import MidoNetStorage

@Suite(.timeLimit(.minutes(1)))
struct FloodingProxyPlacementTests {
    private func host(_ number: Int, weight: Int = 1) -> VTEPZone.Host {
        .init(id: "host-\(number)", tunnelAddress: "10.0.0.\(number)", weight: weight)
    }

    /// Three hosts that are alive, and two nodes of the cluster that choose for zone `z1`.
    private func withZone(
        _ hosts: [VTEPZone.Host],
        _ body: (TestingServer, _ hosts: [ZooKeeper], _ nodes: [ZooKeeper]) async throws -> Void
    ) async throws {
        try await TestingServer.withServer { server in
            try await Fleet.withHosts(3, server.connectString) { zk, host in
                let state = OwnedState(zk, at: Lab.states, namespace: host)
                try await state.set(.alive, of: "Host", host, to: "alive")
            } _: { sessions in
                for host in ["host-0", "host-1", "host-2"] {
                    try await eventually("it is alive") {
                        try await sessions[0].said(.alive, of: "Host", host, by: host) != nil
                    }
                }
                try await sessions[2].topology.transaction { transaction in
                    try await transaction.create(VTEPZone(id: "z1", hosts: hosts))
                }
                try await Fleet.withHosts(2, server.connectString) { zk, node in
                    try await FloodingProxyPlacement(zk: zk, node: node, root: Lab.root).run()
                } _: {
                    try await body(server, sessions, $0)
                }
            }
        }
    }

    /// Follows the proxy of a zone until it fits.
    private func wait(
        _ zk: ZooKeeper, for zone: String = "z1", _ fits: (String?) -> Bool
    ) async throws {
        let state = OwnedState(zk, at: Lab.states, namespace: ClusterView.namespace)
        for try await value in state.updates(.floodingProxy, of: VTEPZone.typeName, zone)
        where fits(value.values.first) { return }
    }

    @Test func `a failed flooding proxy is replaced, but never by a host of weight 0`()
        async throws
    {
        let hosts = [host(0, weight: 1000), host(1), host(2, weight: 0)]
        try await withZone(hosts) { server, sessions, _ in
            let reader = sessions[2]
            try await wait(reader) { $0 != nil }
            try await server.expireSession(sessions[0].sessionID)
            try await wait(reader) { $0 == "host-1#10.0.0.1" }
            try await server.expireSession(sessions[1].sessionID)
            try await wait(reader) { $0 == nil }
            try await reader.topology.transaction { transaction in
                try await transaction.update(VTEPZone(id: "z1", hosts: [host(2)]))
            }
            try await wait(reader) { $0 == "host-2#10.0.0.2" }
            try await reader.topology.transaction { transaction in
                try await transaction.delete(VTEPZone.self, "z1")
            }
            try await wait(reader) { $0 == nil }
        }
    }

    @Test func `a new leader keeps the current flooding proxy`() async throws {
        try await withZone([host(0), host(1), host(2)]) { server, sessions, nodes in
            let reader = sessions[2]
            try await wait(reader) { $0 != nil }
            let path = Lab.states / ClusterView.namespace / "TunnelZone/z1/flooding_proxy"
            let chosen = try await reader.getData(path)
            let latch = FloodingProxyPlacement(zk: reader, node: "", root: Lab.root).latch
            let leader = try #require(try await latch.participants().first)
            try await server.expireSession(leader.session)
            let other = try #require(nodes.first { $0.sessionID != leader.session })
            try await reader.topology.transaction { transaction in
                try await transaction.create(VTEPZone(id: "z2", hosts: [host(0)]))
            }
            try await wait(reader, for: "z2") { $0 != nil }
            #expect(try await latch.participants().map(\.session) == [other.sessionID])
            #expect(try await reader.getData(path) == chosen)
        }
    }
}
