import AviaryClient
import AviaryRecipes
import AviaryTesting
import Programs
import Testing

@testable import MidoNet
@testable import MidoNetStorage

extension Agent {
    fileprivate func remember(_ connection: Connection, since time: ContinuousClock.Instant) {
        connections.learn(connection, at: time)
    }
}

@Suite(.timeLimit(.minutes(1)))
struct FlowStateTests {
    @Test
    func `flow state reaches the peer before the first packet, and is saved under both ports`()
        async throws
    {
        try await Lab.withLab { lab in
            try await lab.api.create(
                NeutronLoadBalancer(
                    id: "web", network: "net", address: "10.0.0.100", members: ["10.0.0.4"]))
            let peer = try await lab.pretend("host-2", ports: ["10.0.0.3", "10.0.0.4", "r-uplink"])
            let saved = ExpiringState(lab.zk, at: Lab.root / "flow-state", ttl: .seconds(60))
            try await lab.withAgent("host-1", ports: ["10.0.0.2"]) { agent in
                var frames = peer.tunnel.messages.makeAsyncIterator()
                for (destination, egress) in [
                    ("10.0.0.3", "10.0.0.3"), ("10.0.0.100", "10.0.0.4"), ("192.0.2.1", "r-uplink"),
                ] {
                    let packet = request("10.0.0.2", destination)
                    await agent.send(packet, from: "10.0.0.2")
                    let first = await frames.next(isolation: #isolation)
                    guard case .flowState(let connection, _) = first else {
                        Issue.record("\(String(describing: first)) came first")
                        return
                    }
                    #expect(connection.received.port == egress && connection.sent.packet == packet)
                    #expect((connection.received.packet == packet) == (destination == egress))
                    #expect(
                        await frames.next(isolation: #isolation)
                            == .packet(
                                connection.received, origin: connection.sent,
                                from: agent.tunnelAddress))
                    for port in ["10.0.0.2", egress] {
                        try await eventually("it is found by \(port)") {
                            try await saved.values(in: port).keys.contains("\(packet)")
                        }
                    }
                }
            }
        }
    }

    @Test func `established connections forward packets while ZooKeeper is down`() async throws {
        // Such a server refuses what is to expire, as those do that are not told to allow it.
        try await Lab.withLab(settings: ["extendedTypesEnabled": "false"]) { lab in
            try await lab.withAgent("host-1", ports: ["10.0.0.2"]) { one in
                try await lab.withAgent("host-2", ports: ["10.0.0.3"]) { other in
                    let packet = request("10.0.0.2", "10.0.0.3")
                    // Nobody has asked anything yet.
                    await other.send(packet.reply, from: "10.0.0.3")
                    try await eventually("it is refused") { await other.flows.count == 1 }
                    await one.send(packet, from: "10.0.0.2")
                    let there = PortPacket(packet: packet, port: "10.0.0.3")
                    let back = PortPacket(packet: packet.reply, port: "10.0.0.2")
                    #expect(try await other.deliveries.first() == there)
                    await other.send(packet.reply, from: "10.0.0.3")
                    #expect(try await one.deliveries.first() == back)
                    try await eventually("it is counted") { await one.failedSaves > 0 }
                    await lab.server.stop()
                    for _ in 0..<100 {
                        await one.send(packet, from: "10.0.0.2")
                        #expect(try await other.deliveries.first() == there)
                        await other.send(packet.reply, from: "10.0.0.3")
                        #expect(try await one.deliveries.first() == back)
                    }
                    try await lab.server.restart()
                }
            }
        }
    }

    @Test func `a connection survives when its port moves to another host`() async throws {
        try await Lab.withLab { lab in
            let packet = request("10.0.0.2", "10.0.0.3")
            try await lab.withAgent("host-1", ports: ["10.0.0.2"]) { client in
                try await lab.withAgent("host-2", ports: ["10.0.0.3"]) { _ in
                    await client.send(packet, from: "10.0.0.2")
                    let saved = ExpiringState(
                        lab.zk, at: Lab.root / "flow-state", ttl: .seconds(60))
                    try await eventually("it is saved") {
                        try await !saved.values(in: "10.0.0.3").isEmpty
                    }
                }
                try await lab.withAgent("host-3", ports: ["10.0.0.3"]) { successor in
                    // Nobody there has asked for this one.
                    await successor.send(
                        request("10.0.0.3", "10.0.0.2", from: 80, to: 6000), from: "10.0.0.3")
                    await successor.send(packet.reply, from: "10.0.0.3")
                    let arrived = try await client.deliveries.first()
                    #expect(arrived == PortPacket(packet: packet.reply, port: "10.0.0.2"))
                }
            }
        }
    }

    @Test func `a reply renews the stored state, unless its connection has just begun`()
        async throws
    {
        try await Lab.withLab { lab in
            let (new, old) = (
                request("10.0.0.2", "10.0.0.3", from: 1), request("10.0.0.2", "10.0.0.3", from: 2)
            )
            _ = try await lab.pretend("host-1", ports: ["10.0.0.2"])
            try await lab.withAgent("host-2", ports: ["10.0.0.3"]) { agent in
                for (packet, age) in [(new, Duration.zero), (old, FlowCache.lifetime)] {
                    await agent.remember(
                        Connection(packet, from: "10.0.0.2", to: "10.0.0.3"), since: .now - age)
                    await agent.send(packet.reply, from: "10.0.0.3")
                }

                let saved = ExpiringState(lab.zk, at: Lab.root / "flow-state", ttl: .seconds(60))
                try await eventually("one is saved") {
                    try await !saved.values(in: "10.0.0.3").isEmpty
                }
                #expect(try await Array(saved.values(in: "10.0.0.3").keys) == ["\(old)"])
            }
        }
    }

    // What is saved expires as `state is found by each of its groups until it expires` has it.
    @Test func `flows and connections are forgotten unless they are renewed`() {
        let start = ContinuousClock.now
        let packet = request("10.0.0.2", "10.0.0.3")
        let connection = Connection(
            sent: PortPacket(packet: packet, port: "a"),
            received: PortPacket(packet: packet, port: "b"))
        var connections = Connections()
        connections.learn(connection, at: start)
        connections.learn(connection, at: start + .seconds(60))
        connections.removeExpired(at: start + Connections.lifetime + .seconds(59))
        #expect(connections[connection.received.reply] == connection)
        connections.removeExpired(at: start + Connections.lifetime + .seconds(60))
        #expect(connections[connection.sent] == nil)

        var flows = FlowCache()
        let key = PortPacket(packet: packet, port: "10.0.0.2")
        let flow = Flow(action: .drop, received: key, tags: [.network("net")])
        flows.add(flow, for: key, at: start)
        flows.removeExpired(at: start + .seconds(29))
        #expect(flows[key] == flow)
        flows.removeExpired(at: start + .seconds(30))
        #expect(flows.count == 0 && flows.invalidate(.network("net")) == 0)
    }
}
