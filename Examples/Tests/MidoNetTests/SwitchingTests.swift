import AviaryClient
import AviaryRecipes
import AviaryTesting
import Datapath
import Glibc
import Programs
import Synchronization
import Testing

@testable import MidoNet
@testable import MidoNetStorage

/// A machine that answers ARP requests. Its cable is a pair of sockets, so it needs no root.
private final class Machine: Sendable {
    let address: String
    let mac: Mutex<MACAddress>
    let frames = Mutex<[EthernetFrame]>([])
    private let cable = Mutex<TAPDevice?>(nil)

    init(_ number: UInt8) {
        address = "10.0.0.\(number)"
        mac = Mutex(MACAddress(in: [0x52, 0, 0, 0, 0, number], at: 0))
    }

    var currentMAC: MACAddress { mac.withLock { $0 } }

    /// The destination ports of the UDP packets that have arrived.
    var services: [Int] {
        frames.withLock { $0 }.compactMap {
            guard case .ipv4(let packet) = $0.payload, case .plain(let flow) = packet.kind else {
                return nil
            }
            return flow.destination.port
        }
    }

    func plug(into agent: Agent, _ lab: Lab) async throws {
        var ends: [Int32] = [0, 0]
        let kind = SOCK_DGRAM.rawValue | SOCK_NONBLOCK.rawValue | SOCK_CLOEXEC.rawValue
        try #require(socketpair(AF_UNIX, Int32(kind), 0, &ends) == 0)
        let device = TAPDevice(ends[0]) { [weak self] batch in
            for case let frame? in batch.map({ try? EthernetFrame($0) }) { self?.receive(frame) }
        }
        cable.withLock { $0 = device }

        let host = await agent.host
        let port = try await lab.store.transaction { [address] transaction in
            var port = try await transaction.get(Port.self, address)
            port.host = host
            port.interface = Port.serviceInterface
            try await transaction.update(port)
            return port
        }
        await agent.connect(port, to: ends[1])
        try await eventually("the machine's addresses are learned") {
            let isStored = try await lab.entries(lab.routerTable).contains { $0[0] == address }
            return await agent.holds(currentMAC) && isStored
        }
    }

    private func receive(_ frame: EthernetFrame) {
        frames.withLock { $0.append(frame) }
        guard let request = frame.arpMessage, request.operation == .request,
            request.targetAddress == address
        else { return }
        send(EthernetFrame(request.reply(from: currentMAC), to: frame.source))
    }

    func send(_ frame: EthernetFrame) { _ = cable.withLock { $0?.send(frame.bytes) } }

    func udp(to destination: String, _ service: Int, at mac: MACAddress = .broadcast) throws
        -> EthernetFrame
    {
        var bytes: [UInt8] = [0x45, 0, 0, 28, 0, 0, 0, 0, 64, 17, 0, 0]
        for text in [address, destination] {
            bytes += text.split(separator: ".").compactMap { UInt8($0) }
        }
        bytes.setChecksum(at: 10, of: bytes.indices)
        bytes += [0x13, 0x88, 0, 0, 0, 8, 0, 0]
        bytes[word: 22] = service
        let packet = try IPv4Packet(bytes[...])
        return EthernetFrame(destination: mac, source: currentMAC, payload: .ipv4(packet))
    }

    func arp(for target: String, as sender: String? = nil) -> EthernetFrame {
        let request = ARPMessage(
            senderMAC: currentMAC, senderAddress: sender ?? address, targetAddress: target)
        return EthernetFrame(request, to: .broadcast)
    }

    func resolve(_ target: String) async throws -> MACAddress? {
        frames.withLock { $0 = [] }
        func answer() -> ARPMessage? {
            frames.withLock { $0 }.compactMap(\.arpMessage).first {
                $0.operation == .reply && $0.senderAddress == target
            }
        }
        send(arp(for: target))
        try await eventually("the request is answered") { answer() != nil }
        return answer()?.senderMAC
    }
}

extension Agent {
    fileprivate func connect(_ port: Port, to socket: Int32) {
        let device = TAPDevice(socket, receive: receiver(for: port.id))
        interfaces[port.id] = Interface(Port.serviceInterface, device, of: port)
    }

    fileprivate func holds(_ mac: MACAddress) -> Bool {
        bridgePorts.contains { $1.addresses[mac] != nil && !running.contains(.store(mac, $0)) }
    }
}

extension Lab {
    fileprivate var macTable: Path { Self.root.macTable(of: "net") }
    fileprivate var routerTable: Path { Self.root.arpTable(of: .router("r")) }

    /// The key and the MAC address or port of each entry.
    fileprivate func entries(_ table: Path) async throws -> Set<[String]> {
        guard try await zk.exists(table) != nil else { return [] }
        let fields = try await zk.getChildren(table).map { $0.split { ",;".contains($0) } }
        return Set(fields.map { $0.prefix(2).map(String.init) })
    }

    /// The machines 10.0.0.2 and 10.0.0.3 are on the first host, and 10.0.0.4 is on the second.
    fileprivate static func withMachines(
        _ body: (Lab, [Agent], Machine, Machine, Machine) async throws -> Void
    ) async throws {
        let settings = Agent.Settings(usesTAPDevices: true)
        try await withLab { lab in
            try await lab.withAgent("h1", settings: settings) { first in
                try await lab.withAgent("h2", settings: settings) { second in
                    let machines = [2, 3, 4].map(Machine.init)
                    for (machine, agent) in zip(machines, [first, first, second]) {
                        try await machine.plug(into: agent, lab)
                    }
                    try await body(lab, [first, second], machines[0], machines[1], machines[2])
                }
            }
        }
    }
}

@Suite(.serialized, .timeLimit(.minutes(2)))
struct SwitchingTests {
    private let nobody = MACAddress(in: [2, 9, 9, 9, 9, 9], at: 0)

    @Test func `ARP gives a machine's own address, or the agent's for other addresses`()
        async throws
    {
        try await Lab.withMachines { lab, _, a, b, c in
            try await lab.api.create(
                NeutronLoadBalancer(
                    id: "web", network: "net", address: "10.0.0.100", members: [b.address]))
            #expect(try await a.resolve(c.address) == c.currentMAC)
            for address in ["10.0.0.1", "10.0.0.5", "10.0.0.100", "203.0.113.1"] {
                #expect(try await a.resolve(address) == .agent)
            }

            let pairs = [a, b, c].map { [$0.address, "\($0.currentMAC)"] }
            #expect(try await lab.entries(lab.routerTable) == Set(pairs))
            #expect(try await lab.entries(lab.macTable) == Set(pairs.map { $0.reversed() }))

            c.mac.withLock { $0 = nobody }
            c.send(c.arp(for: c.address))
            try await eventually("the new address is used") {
                try await a.resolve(c.address) == nobody
            }
        }
    }

    @Test func `each flooded copy passes both firewalls, and a port's packets are not flooded`()
        async throws
    {
        try await Lab.withMachines { lab, _, a, b, c in
            let rules = [
                a.address: ["deny out port 5", "deny out to \(b.address) port 6"],
                c.address: ["deny in port 7", "allow in port 2000"],
            ]
            for (port, texts) in rules {
                try await lab.api.create(
                    NeutronFirewall(port: port, rules: texts.compactMap(FirewallRule.init)))
            }

            var spoofed = try b.udp(to: "10.0.0.255", 10)
            spoofed.source = a.currentMAC
            let frames = try [
                a.udp(to: "255.255.255.255", 1), a.udp(to: "224.0.0.251", 2),
                a.udp(to: "10.0.0.77", 3, at: nobody), a.udp(to: "10.0.0.77", 4, at: c.currentMAC),
                a.udp(to: c.address, 8), a.udp(to: c.address, 9, at: b.currentMAC), spoofed,
            ]
            for frame in try frames + [5, 6, 7, 2000].map({ try a.udp(to: "10.0.0.255", $0) }) {
                a.send(frame)
            }
            try await eventually("all copies arrive") {
                b.services.count >= 4 && c.services.count >= 8
            }
            #expect(
                [a, b, c].map { $0.services.sorted() } == [
                    [], [1, 2, 3, 7], [1, 2, 3, 4, 6, 8, 9, 2000],
                ])
        }
    }

    /// Its gateway may be an idle machine, whose MAC address the bridge has forgotten.
    @Test func `a packet for the outside takes a flow, whatever its MAC address`() async throws {
        try await Lab.withMachines { _, agents, a, b, c in
            a.send(try a.udp(to: "192.0.2.1", 1, at: nobody))
            a.send(try a.udp(to: "10.0.0.77", 2, at: nobody))

            try await eventually("the second is flooded") {
                b.services.contains(2) && c.services.contains(2)
            }
            #expect([b.services, c.services] == [[2], [2]])
            try await eventually("the first has a flow") { await agents[0].flows.count == 1 }
        }
    }

    @Test func `trace shows which ports get a broadcast or multicast`() async throws {
        try await Lab.withMachines { lab, _, a, b, c in
            for (port, rule) in [(a, "reject out port 5"), (c, "allow in port 5353")] {
                try await lab.api.create(
                    NeutronFirewall(port: port.address, rules: [rule].compactMap(FirewallRule.init))
                )
            }

            let both = "flooded to port \(b.address), port \(c.address)"
            let fates = [
                "239.1.1.1:900": both, "255.255.255.255:900": both, "10.0.0.255:900": both,
                "224.0.0.251:5353": "flooded to port \(c.address)",
                "10.0.0.255:2000": "dropped: no port gets a copy",
                "10.0.0.255:5":
                    "dropped: the firewall of 10.0.0.2 has the rule 'reject out port 5'",
                "10.0.0.77:900": "dropped: no port has the address 10.0.0.77",
                "10.0.0.3:900": "delivered",
            ]
            for (destination, fate) in fates {
                let trace = try await Program.run(
                    "MidoNet",
                    ["trace", a.address, destination, "--server", lab.server.connectString])
                #expect(trace.output.hasSuffix("\n\(fate)\n"), "\(destination)")
                #expect(trace.code == (fate.hasPrefix("dropped") ? 1 : 0), "\(destination)")
                #expect(trace.output.contains("ICMP") == (destination == "10.0.0.77:900"))
            }
        }
    }

    @Test func `a unicast ARP request finds a machine that has silently changed its address`()
        async throws
    {
        try await Lab.withMachines { lab, _, a, _, c in
            var check = a.arp(for: c.address)
            check.destination = try #require(try await a.resolve(c.address))
            c.mac.withLock { $0 = nobody }

            a.send(check)
            try await eventually("the new address is stored") {
                try await lab.entries(lab.routerTable).contains([c.address, "\(nobody)"])
            }
        }
    }

    @Test func `no machine takes another's MAC or IP address`() async throws {
        try await Lab.withMachines { lab, agents, a, _, c in
            let before = try await [lab.entries(lab.macTable), lab.entries(lab.routerTable)]
            var (stolenMAC, stolenGateway) = (
                try c.udp(to: "10.0.0.255", 1), try c.udp(to: a.address, 1)
            )
            stolenMAC.source = a.currentMAC
            stolenGateway.source = .agent
            var stolenInPayload = a.arp(for: c.address, as: c.address)
            stolenInPayload.source = c.currentMAC
            let frames = [
                stolenMAC, stolenGateway, stolenInPayload, c.arp(for: a.address, as: a.address),
                c.arp(for: "10.0.0.77", as: a.address),
                c.arp(for: "203.0.113.1", as: "203.0.113.1"),
            ]

            for frame in frames { c.send(frame) }
            try await eventually("all are dropped") {
                await agents[1].drops[.spoofed] == frames.count
            }
            #expect(try await [lab.entries(lab.macTable), lab.entries(lab.routerTable)] == before)
        }
    }

    @Test func `an entry follows a migration, and ages out at its new host`() async throws {
        try await Lab.withMachines { lab, agents, a, b, c in
            try await a.plug(into: agents[1], lab)
            await agents[0].ageAddresses(at: .now + BridgePortState.ageingTime)
            try await eventually("only the second host's entries are left") {
                try await Set(lab.entries(lab.macTable).map { $0[1] }) == [a.address, c.address]
            }

            // The packet makes the bridge ask for the silent machine again.
            c.send(try c.udp(to: b.address, 1, at: b.currentMAC))
            try await eventually("the packet arrives") { b.services == [1] }
            #expect(b.frames.withLock { $0.last?.source } == c.currentMAC)
        }
    }

    @Test func `a broadcast goes to a VTEP only if its sender may reach every machine there`()
        async throws
    {
        let allowed = [
            [], ["deny out to 10.0.0.3"], ["allow out to 10.0.0.0/24", "deny out"],
            ["deny out to 10.0.1.0/24", "deny out port 81", "deny in"],
        ]
        let denied = [["deny out"], ["deny out to 10.0.0.50"], ["deny out to 10.0.0.128/25"]]
        try await Lab.withMachines { _, agents, a, _, _ in
            let bridge = try await BridgeView(of: "net", in: agents[0].known)
            let sent = PortPacket(packet: request(a.address, "255.255.255.255"), port: a.address)
            for rules in allowed + denied {
                let firewall = Firewall(id: a.address, rules: rules.compactMap(FirewallRule.init))
                var simulation = Simulation(known: [.firewall(a.address): firewall])
                let isAllowed = try simulation.mayReachVTEPs(sent, bridge)
                #expect(isAllowed == allowed.contains(rules), "\(rules)")
            }
        }
    }
}
