import MidoNetStorage

/// Computes a packet's path through the virtual network, from memory. If data is lacking, it throws an
/// ``Obstacle``; the caller removes that, and starts a new simulation.
struct Simulation {
    /// Results besides the path itself.
    struct Findings {
        var tags: Set<Tag> = []
        var staleNeighbour: Neighbour?
        /// The bridge has yet to learn the MAC address that a simulated sender has.
        var isSenderUnknown = false
        var isRouted = false
        /// The hosts at which packets of this connection may come in from the outside.
        var uplinkTunnels: Set<String> = []
    }

    let known: [Tag: any Sendable]
    var connections = Connections()
    /// A leased port for masquerading.
    var natPort: Int?
    /// For a trace, which sends no ARP requests.
    var assumesARPReplies = false
    /// For a trace: each decision with its data. Nil records nothing.
    var steps: [(text: String, tag: Tag)]?
    var findings = Findings()
    /// The packet's connection, if it has one already.
    var established: Connection?

    /// A packet's connection, and the port at which it leaves, with its host.
    typealias Outcome = (connection: Connection, egress: Port.ID, host: Host.ID, tunnel: String)

    mutating func run(_ sent: PortPacket) throws(Obstacle) -> Outcome {
        if let network = VTEPPort.network(of: sent.port) {
            return try run(sent, fromVTEPOn: network)
        }
        let ingress: Port = try need(.port(sent.port))
        note("enters at port \(ingress.id)", .port(ingress.id))
        var network: Network?
        if let id = ingress.network {
            network = try need(.network(id), Network.self)
            findings.isSenderUnknown =
                try need(.macTable(id), Bridge.self).port(of: ingress.mac) != ingress.id
        }
        var router: Router?
        if let id = network?.router ?? ingress.uplinkRouter {
            router = try need(.router(id), Router.self)
        }
        if network != nil, try !maySend(from: sent.packet.source.address, at: ingress, router) {
            throw .dropped(reason: "spoofed source address")
        }

        established = connections[sent]
        var packet = established?.translation(of: sent).packet ?? sent.packet
        if established == nil, let router {
            let floating = try apply(.destination, to: packet.destination.address, router)
            if network == nil, floating == nil {
                throw .dropped(reason: "no floating IP has this address")
            }
            packet.destination.address = try balance(floating ?? packet.destination.address, router)
        }
        if let network, try isBehindVTEP(packet.destination.address, on: network) {
            return try run(sent, from: ingress, toVTEPOn: network.id)
        }
        let egress: Port = try need(
            .port(findEgress(to: packet.destination.address, from: network, router)))
        findings.isRouted = network == nil || egress.network != ingress.network
        let proposed = Connection(
            sent: sent.tracked, received: PortPacket(packet: packet, port: egress.id).tracked)
        try filter(established ?? proposed, exempt: router?.uplink)
        let host = try activeHost(of: egress)
        let tunnel: String = try need(.tunnel(host))
        let connection: Connection
        if let established {
            guard established.translation(of: sent).port == proposed.received.port else {
                throw .dropped(reason: "the address has moved to another port")
            }
            connection = established
        } else {
            connection = try open(proposed, to: need(.port(proposed.received.port)), router)
        }
        note("port \(egress.id) is up on \(host)", .isActive(egress.id))
        if host != ingress.host { note("is tunnelled to \(tunnel)", .tunnel(host)) }
        if let router, network == nil || egress.network == nil { try findUplinkTunnels(of: router) }
        return (connection, egress.id, host, tunnel)
    }

    mutating func activeHost(of port: Port) throws(Obstacle) -> Host.ID {
        let isActive: Bool = try need(.isActive(port.id))
        guard isActive, let host = port.host else {
            throw .dropped(reason: "port \(port.id) is down", icmp: .hostUnreachable)
        }
        return host
    }

    mutating func need<Value>(_ tag: Tag, _: Value.Type = Value.self) throws(Obstacle)
        -> Value
    {
        findings.tags.insert(tag)
        return try known.need(tag)
    }

    /// Another client's private object must not stop a router's other traffic.
    mutating func isDenied(_ tag: Tag) -> Bool {
        findings.tags.insert(tag)
        return known[tag] is TopologyReader.Denied
    }

    mutating func note(_ text: @autoclosure () -> String, _ tag: Tag) {
        steps?.append((text(), tag))
    }

    // MARK: Bridging and routing

    /// - Parameter network: nil for a packet from the outside.
    private mutating func findEgress(to address: String, from network: Network?, _ router: Router?)
        throws(Obstacle) -> Port.ID
    {
        if let network, network.subnet.contains(address) {
            note("stays on network \(network.id)", .network(network.id))
            return try resolve(
                Neighbour(address: address, network: network.id, device: .network(network.id)))
        }
        guard let router else {
            throw .dropped(reason: "the network has no router", icmp: .networkUnreachable)
        }
        if let id = try self.network(of: address, on: router) {
            note("router \(router.id) forwards it to network \(id)", .router(router.id))
            return try resolve(Neighbour(address: address, network: id, device: .router(router.id)))
        }
        guard network != nil, let port = try nextHop(to: address, on: router) else {
            throw .dropped(
                reason: "router \(router.id) has no route to \(address)", icmp: .networkUnreachable)
        }
        return port
    }

    private mutating func resolve(_ neighbour: Neighbour) throws(Obstacle) -> Port.ID {
        let arpEntry = Tag.arp(neighbour.address, neighbour.device)
        let broker: ARPBroker = try need(.arpTable(neighbour.device))
        let bridge: Bridge = try need(.macTable(neighbour.network))
        findings.tags.insert(arpEntry)
        guard let (mac, isStale) = broker.cached(neighbour.address) else {
            return try owner(of: neighbour, lacking: arpEntry)
        }
        if isStale { findings.staleNeighbour = neighbour }
        note("\(neighbour.address) is at \(mac)", arpEntry)
        let macEntry = Tag.mac(mac, neighbour.network)
        guard let port = bridge.port(of: mac) else {
            return try owner(of: neighbour, lacking: macEntry)
        }
        // The entries of a deleted port linger, and its name can be used again, even by another tenant.
        guard try need(.port(port), Port.self).has(neighbour.address, on: neighbour.network) else {
            return try owner(of: neighbour, lacking: arpEntry)
        }
        note("bridge \(neighbour.network) has learned \(mac) on port \(port)", macEntry)
        findings.tags.insert(macEntry)
        return port
    }

    /// Returns the port with an unresolved address if waiting for its ARP reply is pointless.
    private mutating func owner(of neighbour: Neighbour, lacking entry: Tag) throws(Obstacle)
        -> Port.ID
    {
        let owner = Tag.owner(neighbour.address, neighbour.network)
        if known[owner] is TopologyReader.Missing {
            // The flow ends when a new port announces the address.
            throw .dropped(
                reason: "no port has the address \(neighbour.address)", icmp: .hostUnreachable)
        }
        var port: Port.ID = try known.need(owner)
        // Replies to haproxy go to a load balancer's address, but at a port of its own.
        if established?.sent.port == Pool.monitorPort(of: port) {
            port = Pool.monitorPort(of: port)
        }
        if !assumesARPReplies, try need(.isActive(port), Bool.self) {
            throw .unresolved(neighbour, entry)
        }
        note("\(neighbour.address) is not cached; port \(port) would answer ARP", .port(port))
        return port
    }

    // MARK: Firewalls

    /// Judges a connection by its first packet, even when a reply is simulated. So return flows need no
    /// rule, and a new rule applies to both directions of an established connection.
    ///
    /// - Parameter exempt: the port without a firewall: the router's uplink, or that of the VTEPs.
    mutating func filter(_ connection: Connection, exempt: Port.ID?) throws(Obstacle) {
        let (sent, received) = (connection.sent, connection.received)
        if sent.port != exempt {
            _ = try isAllowedByRule(sent, .outbound, remote: sent.packet.destination)
        }
        guard received.port != exempt,
            try !isAllowedByRule(received, .inbound, remote: received.packet.source)
        else { return }
        if !Packet.servicePorts.contains(received.packet.destination.port) {
            throw .dropped(
                reason: "ports from \(Packet.servicePorts.upperBound) up accept only replies")
        }
    }

    /// - Returns: false if no rule matches.
    private mutating func isAllowedByRule(
        _ key: PortPacket, _ direction: FirewallRule.Direction, remote: Endpoint
    ) throws(Obstacle) -> Bool {
        let firewall: Firewall = try need(.firewall(key.port))
        guard
            let rule = firewall.rule(
                for: direction, remote: remote.address, port: key.packet.destination.port)
        else { return false }
        note("matches '\(rule)' at port \(key.port)", .firewall(key.port))
        guard rule.action == .allow else {
            throw .dropped(
                reason: "the firewall of \(key.port) has the rule '\(rule)'",
                icmp: rule.action == .reject ? .prohibited : nil)
        }
        return true
    }

    // MARK: NAT

    private mutating func apply(
        _ direction: NATRule.Direction, to address: String, _ router: Router
    ) throws(Obstacle) -> String? {
        for id in router.rules where !isDenied(.rule(id)) {
            let rule: NATRule = try need(.rule(id))
            guard rule.direction == direction, rule.address == address else { continue }
            note("\(direction) NAT turns \(address) into \(rule.target)", .rule(id))
            return rule.target
        }
        return nil
    }

    private mutating func balance(_ address: String, _ router: Router) throws(Obstacle) -> String {
        for id in router.pools where !isDenied(.pool(id)) {
            let pool: Pool = try need(.pool(id))
            guard pool.address == address else { continue }
            note("reaches load balancer \(id)", .pool(id))
            var members: [String: [Port.ID]] = [:]
            for member in pool.members {
                members[try need(.health(pool.statusID(of: member))), default: []].append(member)
            }
            // No member has a status while the health monitor fails over.
            for member in (members["ACTIVE"] ?? members[""] ?? []).shuffled() {
                // The monitor takes seconds to notice a port that is down.
                guard try need(.isActive(member), Bool.self) else { continue }
                note("member \(member) is chosen at random", .health(pool.statusID(of: member)))
                return try need(.port(member), Port.self).address
            }
            throw .dropped(reason: "all members of \(id) are down", icmp: .hostUnreachable)
        }
        return address
    }

    private mutating func open(
        _ proposed: Connection, to egress: Port, _ router: Router?
    ) throws(Obstacle) -> Connection {
        var connection = proposed
        if proposed.sent.port == egress.id {
            // Hairpin NAT: a machine discards packets that arrive from its own address.
            connection.received.packet.source.address = proposed.sent.packet.destination.address
        }
        if let router, router.uplink == egress.id {
            if let floating = try apply(
                .source, to: proposed.received.packet.source.address, router)
            {
                connection.received.packet.source.address = floating
            } else {
                connection.received.packet.source = Endpoint(egress.address, natPort ?? 0)
                guard natPort != nil, connections.rival(of: connection) == nil else {
                    throw .needsNATPort(router.id, connection)
                }
                note(
                    "is masqueraded as \(egress.address), with a leased port",
                    .natBlocks(router.id, address: egress.address))
            }
        }
        guard connections.rival(of: connection) == nil else {
            throw .dropped(reason: "another connection has these addresses")
        }
        return connection
    }
}
