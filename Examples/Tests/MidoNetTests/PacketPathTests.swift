import AviaryClient
import AviaryRecipes
import AviaryTesting
import Programs
import Shared
import Synchronization
import Testing

@testable import MidoNet
@testable import MidoNetStorage

/// What the virtual machines of some hosts have received.
private final class Inbox: Sendable {
    private let packets = Mutex<Set<PortPacket>>([])

    var all: Set<PortPacket> { packets.withLock { $0 } }

    func has(_ packet: PortPacket) -> Bool { packets.withLock { $0.contains(packet) } }

    /// Plays the machines, which answer requests.
    func serve(_ agent: Agent) -> Task<Void, Never> {
        Task {
            await VirtualMachines(agent: agent).answer { packet in
                packets.withLock { _ = $0.insert(packet) }
            }
        }
    }

    /// Retransmits, as TCP would, until each request has its reply.
    func exchange(_ requests: [Packet], from port: Port.ID, on agent: Agent) async throws {
        var open = requests
        packets.withLock { $0.subtract(requests.map { PortPacket(packet: $0.reply, port: port) }) }
        for round in 0... {
            if round % 100 == 0 { for packet in open { await agent.send(packet, from: port) } }
            open.removeAll { has(PortPacket(packet: $0.reply, port: port)) }
            if open.isEmpty { return }
            try await Task.sleep(for: .milliseconds(1))
        }
    }
}

extension Lab {
    /// Runs the agents of host-1, host-2 and so on, each with its ports.
    fileprivate func withHosts(
        _ ports: [[Port.ID]], _ inbox: Inbox = Inbox(), settings: Agent.Settings = Agent.Settings(),
        _ body: ([Agent], Inbox) async throws -> Void
    ) async throws {
        guard let last = ports.last else { return try await body([], inbox) }
        try await withAgent("host-\(ports.count)", ports: last, settings: settings) { agent in
            let machines = inbox.serve(agent)
            defer { machines.cancel() }
            try await withHosts(ports.dropLast(), inbox, settings: settings) {
                try await body($0 + [agent], $1)
            }
        }
    }
}

extension Agent {
    /// Stands in for keepalives, without which a slow run would reuse the ports of expired connections.
    fileprivate func keepConnectionsAlive() async throws {
        while true {
            try await Task.sleep(for: Connections.lifetime / 2)
            for connection in connections.all { connections.learn(connection, at: .now) }
        }
    }
}

private let world = "192.0.2.1"

@Suite(.serialized, .timeLimit(.minutes(3)))
struct PacketPathTests {
    @Test func `two tenants with the same subnet are isolated`() async throws {
        try await Lab.withLab { lab in
            try await lab.api.create(NeutronRouter(id: "red"))
            try await lab.api.create(NeutronNetwork(id: "red", subnet: Lab.subnet, router: "red"))
            for number in [2, 3] {
                try await lab.api.create(
                    NeutronPort(id: "red-\(number)", network: "red", address: "10.0.0.\(number)"))
            }
            try await lab.withHosts([["10.0.0.2", "red-2"], ["10.0.0.3", "red-3"]]) {
                agents, inbox in
                let packet = request("10.0.0.2", "10.0.0.3")
                try await inbox.exchange([packet], from: "red-2", on: agents[0])
                #expect(inbox.all.map(\.port).sorted() == ["red-2", "red-3"])
                try await inbox.exchange([packet], from: "10.0.0.2", on: agents[0])
                #expect(inbox.all.count == 4)
            }
        }
    }

    @Test func `bridges and routers learn lost entries again by ARP`() async throws {
        try await Lab.withLab { lab in
            let subnet = try #require(Subnet("10.0.1.0/24"))
            try await lab.api.create(NeutronNetwork(id: "back", subnet: subnet, router: "r"))
            try await lab.api.create(NeutronPort(id: "db", network: "back", address: "10.0.1.2"))
            try await lab.withHosts([["10.0.0.2"], ["db"]]) { agents, inbox in
                let packet = request("10.0.0.2", "10.0.1.2")
                try await inbox.exchange([packet], from: "10.0.0.2", on: agents[0])
                for table in [Lab.root.macTable(of: "back"), Lab.root.arpTable(of: .router("r"))] {
                    for name in try await lab.zk.getChildren(table) {
                        try await lab.zk.delete(table / name)
                    }
                    try await eventually("the flow has ended") { await agents[0].flows.count == 0 }
                    try await inbox.exchange([packet], from: "10.0.0.2", on: agents[0])
                    #expect(try await !lab.zk.getChildren(table).isEmpty)
                }
            }
        }
    }

    @Test func `routes and BGP status follow the peer`() async throws {
        try await Lab.withLab { lab in
            try await lab.withHosts([["10.0.0.2"], ["r-uplink"]]) { agents, _ in
                let key = PortPacket(packet: request("10.0.0.2", world), port: "10.0.0.2")
                for isUp in [true, false, true] {
                    await agents[1].setPeer(of: "r-uplink", isUp: isUp)
                    try await eventually("packets and status follow") {
                        await agents[0].send(key.packet, from: key.port)
                        let action = await agents[0].flows[key]?.action
                        let status = try await lab.zk.said(
                            .bgp, of: "Port", "r-uplink", by: "host-2")
                        return action == (isUp ? .tunnel(to: agents[1].tunnelAddress) : .drop)
                            && status == "neighbours: \(isUp ? 1 : 0)"
                    }
                }
            }
        }
    }

    @Test func `a VTEP's broadcast reaches all ports through the flooding proxy`() async throws {
        try await Lab.withLab { lab in
            let proxy = try await lab.pretend("proxy", ports: [])
            try await proxy.state.set(.alive, of: "Host", "proxy", to: "alive")
            let hosts = [("host-1", 0), ("proxy", 1)].map {
                VTEPZone.Host(id: $0, tunnelAddress: "", weight: $1)
            }
            try await lab.store.transaction {
                try await $0.create(VTEPZone(id: "zone", hosts: hosts))
            }
            let election = Task {
                try await FloodingProxyPlacement(zk: lab.zk, node: "n", root: Lab.root).run()
            }
            defer { election.cancel() }
            try await lab.withHosts([["10.0.0.2"], ["10.0.0.3", "r-uplink"]]) { agents, inbox in
                try await ClusterView.withView(lab.zk, root: Lab.root) { view in
                    try await eventually("a proxy is elected") { view.proxy(of: "zone") != nil }
                    let vtep = VTEP(id: "v", managementAddress: "", zone: "zone", network: "net")
                    HardwareSwitch(vtep: vtep, view: view, tunnel: try Tunnel()).broadcast(
                        HardwareSwitch.dhcpDiscover)
                }
                let frame = try await proxy.tunnel.messages.first()
                #expect(frame == .flood(HardwareSwitch.dhcpDiscover, "net") && inbox.all.isEmpty)
                proxy.tunnel.send(frame, to: agents[0].tunnelAddress)
                try await eventually("both have it") {
                    inbox.all.map(\.port).sorted() == ["10.0.0.2", "10.0.0.3"]
                }
            }
        }
    }

    @Test func `a NAT port stays taken when its connection outlives the lease`() async throws {
        try await Lab.withLab { lab in
            // Only the last block is free.
            let blocks = Lab.root / "nat/r/203.0.113.1"
            try await ConfigurationNode(lab.zk, at: blocks).store("")
            var multi = Multi()
            for block in 0..<1023 {
                multi.create(blocks / "\(block)")
                multi.create(blocks / "\(block)" / "taken")
            }
            try await lab.zk.multi(multi)
            try await lab.withHosts([["r-uplink"]]) { _, inbox in
                for (host, port) in [("a", "10.0.0.2"), ("b", "10.0.0.3"), ("c", "10.0.0.2")] {
                    try await lab.withAgent(host, ports: [port]) { agent in
                        let machines = inbox.serve(agent)
                        defer { machines.cancel() }
                        try await inbox.exchange([request(port, world)], from: port, on: agent)
                        try await eventually("it is saved") {
                            try await lab.zk.exists(Lab.root / "flow-state" / port)?.numChildren
                                == 1
                        }
                    }
                }
                #expect(inbox.all.count { $0.port == "r-uplink" } == 2)
            }
        }
    }

    @Test func `packets of an established flow cause no request`() async throws {
        try await Lab.withLab { lab in
            try await lab.withHosts([["10.0.0.2"], ["r-uplink"]]) { agents, inbox in
                func replies() async throws -> [Int] {
                    var counts: [Int] = []
                    for agent in agents {
                        counts.append(
                            try lab.server.packetsSent(to: #require(await agent.zk).sessionID))
                    }
                    return counts
                }
                // Pings and status updates count too, so some rounds are not quiet.
                try await eventually("a round without requests") {
                    let before = try await replies()
                    for _ in 0..<100 {
                        try await inbox.exchange(
                            [request("10.0.0.2", world)], from: "10.0.0.2", on: agents[0])
                    }
                    return try await replies() == before
                }
            }
        }
    }
}

/// This keeps all cores busy, so `Scripts/test` runs it apart from tests with short sessions.
@Suite(.timeLimit(.minutes(5)))
struct LoadTests {
    @Test func `50,000 connections share no NAT port, and 3,000 avoid a backend that is down`()
        async throws
    {
        // Without Redis this takes much longer, and reaches the limit of the TTL nodes.
        guard Redis.path != nil else { return try await openConnections(flowStore: nil) }
        let redis = Redis()
        try await redis.run { _ in try await openConnections(flowStore: redis.url()) }
    }

    private func openConnections(flowStore: RedisURL?) async throws {
        try await Lab.withLab { lab in
            let members = ["10.0.0.4", "10.0.0.5"]
            try await lab.api.create(
                NeutronLoadBalancer(
                    id: "web", network: "net", address: "10.0.0.100", members: members))
            let ports = [["10.0.0.2"], ["10.0.0.3"], members + ["r-uplink"]]
            try await lab.withHosts(ports, settings: Agent.Settings(flowStore: flowStore)) {
                agents, inbox in
                @Sendable func connect(_ count: Int, to address: String) async throws {
                    try await withThrowingDiscardingTaskGroup { group in
                        for (agent, port) in zip(agents, ["10.0.0.2", "10.0.0.3"]) {
                            group.addTask {
                                for first in stride(from: 2000, to: 2000 + count / 2, by: 25) {
                                    let requests = (first..<first + 25).map {
                                        request(port, address, from: $0)
                                    }
                                    try await inbox.exchange(requests, from: port, on: agent)
                                }
                            }
                        }
                    }
                }
                let keepalives = agents.map { agent in
                    Task { try await agent.keepConnectionsAlive() }
                }
                defer { for task in keepalives { task.cancel() } }
                try await connect(50_000, to: world)
                #expect(inbox.all.count { $0.port == "r-uplink" } == 50_000)

                await agents[2].setInterface(of: members[0], isUp: false)
                try await eventually("the monitor reports it") {
                    try await lab.zk.said(.status, of: "PoolMember", members[0]) == "INACTIVE"
                }
                try await connect(3000, to: "10.0.0.100")
                #expect(inbox.all.count { $0.port == members[1] } == 3000)
                // An agent reads a port's state as soon as it chooses the port.
                for agent in agents.prefix(2) {
                    #expect(await agent.known[.isActive(members[0])] == nil)
                }
            }
        }
    }
}
