import AviaryClient
import AviaryRecipes
import Programs
import Testing

@testable import MidoNet
@testable import MidoNetStorage

private enum Outcome: Equatable {
    case forwarded(to: Port.ID)
    case dropped(ICMPError.Code?)
}

extension Agent {
    /// Retransmits a packet until its flow has this outcome.
    fileprivate func expect(_ packet: Packet, from port: Port.ID? = nil, _ outcome: Outcome)
        async throws
    {
        let key = PortPacket(packet: packet, port: port ?? packet.source.address)
        try await eventually("\(packet) is \(outcome)") {
            send(packet, from: key.port)
            return flows[key].map {
                $0.action == .drop ? Outcome.dropped($0.icmp) : .forwarded(to: $0.received.port)
            } == outcome
        }
    }
}

extension Lab {
    fileprivate func setFirewall(of port: Port.ID, _ rules: String...) async throws {
        try await api.set(
            NeutronFirewall(port: port, rules: rules.map { try #require(FirewallRule($0)) }))
    }
}

@Suite(.timeLimit(.minutes(1)))
struct FirewallTests {
    private let ports = ["10.0.0.2", "10.0.0.3", "10.0.0.4", "r-uplink"]

    @Test func `the first matching rule decides`() async throws {
        try await Lab.withLab { lab in
            try await lab.setFirewall(
                of: "10.0.0.3", "allow in from 10.0.0.2 port 5432", "reject in port 20-25",
                "deny in from 10.0.0.4/30", "reject out to 192.0.2.0/24")
            try await lab.withAgent("a", ports: ports) { agent in
                let cases: [(Packet, Outcome)] = [
                    (request("10.0.0.2", "10.0.0.3", to: 5432), .forwarded(to: "10.0.0.3")),
                    (request("10.0.0.2", "10.0.0.3", to: 5433), .dropped(nil)),
                    (request("10.0.0.2", "10.0.0.3"), .forwarded(to: "10.0.0.3")),
                    (request("10.0.0.4", "10.0.0.3"), .dropped(nil)),
                    (request("10.0.0.4", "10.0.0.3", to: 25), .dropped(.prohibited)),
                    (request("10.0.0.3", "192.0.2.1"), .dropped(.prohibited)),
                    (request("10.0.0.3", "198.51.100.1", to: 8080), .forwarded(to: "r-uplink")),
                ]
                for (packet, outcome) in cases { try await agent.expect(packet, outcome) }
            }
        }
    }

    @Test func `a return flow needs no rule, and ends when its connection is denied`() async throws
    {
        try await Lab.withLab { lab in
            try await lab.setFirewall(of: "10.0.0.2", "deny in")
            try await lab.setFirewall(of: "10.0.0.3", "deny out")
            let packet = request("10.0.0.2", "10.0.0.3", from: 900)
            try await lab.withAgent("a", ports: ["10.0.0.2"]) { client in
                try await lab.withAgent("b", ports: ["10.0.0.3"]) { server in
                    try await server.expect(packet.reply, .dropped(nil))
                    try await client.expect(packet, .forwarded(to: "10.0.0.3"))
                    try await server.expect(packet.reply, .forwarded(to: "10.0.0.2"))
                    try await lab.setFirewall(of: "10.0.0.3", "deny in")
                    try await client.expect(packet, .dropped(nil))
                    try await server.expect(packet.reply, .dropped(nil))
                    try await lab.api.delete(NeutronFirewall.self, "10.0.0.3")
                    try await server.expect(packet.reply, .forwarded(to: "10.0.0.2"))
                }
            }
        }
    }

    @Test func `neither a floating IP nor a corrupt firewall bypasses the rules`() async throws {
        try await Lab.withLab { lab in
            try await lab.api.create(
                NeutronFloatingIP(id: "f", address: "203.0.113.5", port: "10.0.0.3"))
            try await lab.withAgent("a", ports: ports) { agent in
                let packet = request("192.0.2.1", "203.0.113.5")
                try await agent.expect(packet, from: "r-uplink", .forwarded(to: "10.0.0.3"))
                try await lab.setFirewall(of: "10.0.0.3", "allow in from 10.0.0.0/8", "reject in")
                try await agent.expect(packet, from: "r-uplink", .dropped(.prohibited))
                try await lab.zk.setData(lab.store.root / "Firewall/10.0.0.3", "{")
                let trace = try await Program.run(
                    "MidoNet",
                    ["trace", "10.0.0.2", "10.0.0.3:80", "--server", lab.server.connectString])
                #expect(trace.output.hasSuffix("firewall of 10.0.0.3 is missing or unreadable\n"))
            }
        }
    }

    @Test func `a rule is read back as it was written, and a typo is refused`() {
        for text in ["deny in", "allow out to 10.0.0.0/8 port 1-2", "reject in port 0"] {
            #expect(FirewallRule(text)?.description == text)
        }
        for text in [
            "", "deny", "drop in", "deny in to 10.0.0.1", "deny in from", "deny in from 10.0.0",
            "deny in port", "deny in port 2-1", "deny in port 1-", "deny in port 65536",
            "deny in port 1 2",
        ] {
            #expect(FirewallRule(text) == nil, "\(text)")
        }
    }
}

@Suite(.timeLimit(.minutes(1)))
struct UnreachableTests {
    @Test func `the sender gets an ICMP error until the destination works`() async throws {
        try await Lab.withLab { lab in
            try await lab.withAgent("a", ports: ["10.0.0.2", "10.0.0.3"]) { agent in
                let packet = request("10.0.0.2", "10.0.0.3")
                await agent.setInterface(of: "10.0.0.3", isUp: false)
                try await agent.expect(packet, .dropped(.hostUnreachable))
                #expect(
                    try await agent.icmpErrors.stream.first()
                        == ICMPError(
                            code: .hostUnreachable,
                            cause: PortPacket(packet: packet, port: "10.0.0.2")))
                await agent.setInterface(of: "10.0.0.3", isUp: true)
                try await agent.expect(packet, .forwarded(to: "10.0.0.3"))

                try await agent.expect(
                    request("10.0.0.2", "192.0.2.1"), .dropped(.networkUnreachable))
                // One port was never bound, and the other does not exist yet.
                let late = ["10.0.0.4", "10.0.0.9"]
                for port in late {
                    try await agent.expect(request("10.0.0.2", port), .dropped(.hostUnreachable))
                }
                try await lab.api.create(NeutronPort(id: late[1], network: "net", address: late[1]))
                for port in late {
                    try await lab.api.bind(port, to: "a")
                    try await agent.expect(request("10.0.0.2", port), .forwarded(to: port))
                }
            }
        }
    }

    @Test func `a load balancer avoids a port that is down before its monitor notices`()
        async throws
    {
        try await Lab.withLab { lab in
            let members = ["10.0.0.3", "10.0.0.4"]
            try await lab.api.create(
                NeutronLoadBalancer(
                    id: "web", network: "net", address: "10.0.0.100", members: members))
            // The test holds the members' status, so the monitor cannot change it.
            for member in members {
                try await lab.zk.create(
                    Lab.root.state(.status, of: "PoolMember", member, by: ClusterView.namespace),
                    "ACTIVE", mode: .ephemeral, parents: .persistent)
            }
            try await lab.withAgent("a", ports: ["10.0.0.2", members[1]]) { agent in
                for port in 5000..<5020 {
                    let packet = request("10.0.0.2", "10.0.0.100", from: port)
                    try await agent.expect(packet, .forwarded(to: members[1]))
                }
                await agent.setInterface(of: members[1], isUp: false)
                try await agent.expect(
                    request("10.0.0.2", "10.0.0.100"), .dropped(.hostUnreachable))
            }
        }
    }
}
