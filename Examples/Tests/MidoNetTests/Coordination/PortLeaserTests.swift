import AviaryClient
import AviaryRecipes
import AviaryTesting
import Programs
import Synchronization
import Testing

@testable import MidoNet
@testable import MidoNetStorage

/// Those that there are, on all hosts.
private final class Flows: Sendable {
    private struct Flow: Hashable {
        var destination: Endpoint
        var port: Int
    }

    private let all = Mutex<Set<Flow>>([])

    /// Begins many, and ends some meanwhile.
    func comeAndGo(by leaser: PortLeaser) async throws {
        var own: [Flow] = []
        for step in 0..<800 {
            let destination = Endpoint("192.0.2.\(step % 3)", 443)
            let port = try await leaser.takePort(to: destination)
            let flow = Flow(destination: destination, port: port)
            #expect(all.withLock { $0.insert(flow).inserted })
            own.append(flow)
            guard step % 4 == 0 else { continue }
            let old = own.remove(at: step * 7 % own.count)
            all.withLock { _ = $0.remove(old) }
            await leaser.release(old.port, to: old.destination)
        }
    }
}

struct PortLeaserTests {
    private let web = Endpoint("192.0.2.1", 443)

    private func withLeasers(
        _ count: Int, ports: ClosedRange<Int>, idle: Duration = .seconds(300),
        _ body: (TestingServer, [(zk: ZooKeeper, part: PortLeaser)]) async throws -> Void
    ) async throws {
        try await TestingServer.withServer { server in
            try await Fleet.withParts(count, server.connectString) { zk, host, use in
                try await PortLeaser.withLeaser(
                    zk, host: host, root: "/midonet", router: "r1", address: "203.0.113.1",
                    ports: ports, idle: idle, use)
            } _: {
                try await body(server, $0)
            }
        }
    }

    private func takenBlocks(_ zk: ZooKeeper) async throws -> [String] {
        let path: Path = "/midonet/nat/r1/203.0.113.1"
        var taken: [String] = []
        for block in try await zk.getChildren(path)
        where try await zk.exists(path / block)?.numChildren == 1 {
            taken.append(block)
        }
        return taken
    }

    @Test func `flows to one destination never share a port, even across hosts`()
        async throws
    {
        let flows = Flows()
        try await withLeasers(4, ports: 1024...4095) { _, hosts in
            try await withThrowingTaskGroup(of: Void.self) { group in
                for host in hosts {
                    group.addTask { try await flows.comeAndGo(by: host.part) }
                }
                try await group.waitForAll()
            }
        }
    }

    @Test func `an unaligned range leases every block it overlaps, but no port outside it`()
        async throws
    {
        try await withLeasers(2, ports: 65...757) { _, hosts in
            let leaser = hosts[0].part
            var ports: Set<Int> = []
            for _ in 65...757 { ports.insert(try await leaser.takePort(to: web)) }
            #expect(ports == Set(65...757))
            #expect(try await takenBlocks(hosts[0].zk).count == 11)
            for host in hosts {
                await #expect(throws: BlockLeases.Exhausted.self) {
                    try await host.part.takePort(to: web)
                }
            }
            let other = Endpoint("192.0.2.2", 443)
            #expect(try await ports.contains(leaser.takePort(to: other)))
        }
    }

    @Test func `a failed host's blocks become available to other hosts`() async throws {
        try await withLeasers(2, ports: 64...127) { server, hosts in
            _ = try await hosts[0].part.takePort(to: web)
            await #expect(throws: BlockLeases.Exhausted.self) {
                try await hosts[1].part.takePort(to: web)
            }
            try await server.expireSession(hosts[0].zk.sessionID)
            _ = try await hosts[1].part.takePort(to: web)
            await hosts[1].zk.close()
            try await ZooKeeper.withSession(server.connectString) { zk in
                let taken = try await takenBlocks(zk)
                #expect(taken.isEmpty)
            }
        }
    }

    @Test func `an idle block stays leased until the idle timeout`() async throws {
        try await withLeasers(1, ports: 64...127) { server, hosts in
            let (zk, leaser) = hosts[0]
            await leaser.release(try await leaser.takePort(to: web), to: web)
            try await server.withSessionCutOff(zk.sessionID) {
                try await eventually("it is noticed") { !zk.state.isConnected }
                // Nobody is asked.
                _ = try await leaser.takePort(to: web)
            }
        }
        try await withLeasers(1, ports: 64...127, idle: .milliseconds(50)) { _, hosts in
            let (zk, leaser) = hosts[0]
            await leaser.release(try await leaser.takePort(to: web), to: web)
            try await eventually("it is free") { try await takenBlocks(zk).isEmpty }
            _ = try await leaser.takePort(to: web)
        }
    }

    @Test func `the recycler removes unused addresses and keeps leased ones`() async throws {
        try await withLeasers(1, ports: 64...127) { server, hosts in
            _ = try await hosts[0].part.takePort(to: web)
            let nat: Path = "/midonet/nat"
            try await Fleet.withHosts(2, server.connectString) { zk, _ in
                let unused = BlockLeases(zk, at: nat / "r1" / "203.0.113.2")
                try await unused.release(try await unused.take(from: 0..<8))
                try await BlockRecycler(zk: zk, root: "/midonet", period: .milliseconds(100)).run()
            } _: { sessions in
                try await eventually("one address is left") {
                    try await sessions[0].getChildren(nat / "r1") == ["203.0.113.1"]
                }
            }
            #expect(try await takenBlocks(hosts[0].zk) == ["1"])
        }
    }
}
