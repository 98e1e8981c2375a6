import AviaryClient
import AviaryRecipes
import MidoNetStorage

extension Agent {
    /// Takes a packet from a virtual machine, or from the outside.
    func send(_ packet: Packet, from port: Port.ID) {
        guard isWorking(port) else { return }
        let key = PortPacket(packet: packet, port: port)
        if let flow = flows[key] { forward(key, by: flow) } else { perform(.packet(key)) }
    }

    private func forward(_ key: PortPacket, by flow: Flow) {
        switch flow.action {
        case .drop:
            if let code = flow.icmp {
                icmpErrors.continuation.yield(ICMPError(code: code, cause: key))
            }
        case .deliver: if isWorking(flow.received.port) { deliver.yield(flow.received) }
        case .tunnel(let peer):
            tunnel.send(.packet(flow.received, origin: key, from: tunnelAddress), to: peer)
        }
    }

    func process(_ key: PortPacket, natPort: Int?) throws(Obstacle) {
        if let flow = flows[key] { return forward(key, by: flow) }
        var findings = Simulation.Findings()
        var flow = Flow(action: .drop, received: key, tags: [])
        do throws(Obstacle) {
            let (connection, owner, peer) = try simulate(key, natPort, &findings)
            flow.action = owner == host ? .deliver : .tunnel(to: peer)
            flow.received = connection.translation(of: key)
            learn(connection)
            if owner != host { tunnel.send(.flowState(connection, from: tunnelAddress), to: peer) }
            if key == connection.sent { save(connection) }
        } catch {
            switch error {
            case .dropped(_, let icmp): flow.icmp = icmp
            case .needsNATPort(let router, let connection):
                let leaser: PortLeaser = try known.need(
                    .natBlocks(router, address: connection.received.packet.source.address))
                launch(.lease(key)) { await $0.masquerade(connection, with: leaser) }
                return
            default: throw error
            }
        }
        flow.tags = findings.tags
        flows.add(flow, for: key, at: .now)
        forward(key, by: flow)
        if findings.isSenderUnknown { perform(.announcement(key.port)) }
        if let stale = findings.staleNeighbour { resolve(stale, .arp(stale.address, stale.device)) }
    }

    /// The simulation must be gone before `connections` changes, or the table would be copied.
    private func simulate(
        _ key: PortPacket, _ natPort: Int?, _ findings: inout Simulation.Findings
    ) throws(Obstacle) -> (Connection, Host.ID, String) {
        var simulation = Simulation(known: known, connections: connections, natPort: natPort)
        defer { findings = simulation.findings }
        return try simulation.run(key)
    }

    func learn(_ connection: Connection) {
        for key in connections.learn(connection, at: .now) { flows.remove(key) }
    }

    // MARK: Frames from other hosts

    func receive() async {
        for await frame in tunnel.messages {
            switch frame {
            case .flowState(let connection, let peer):
                // A connection can outlive the lease of its NAT port, so the egress host has the last word.
                if isWorking(connection.received.port),
                    let rival = connections.rival(of: connection)
                {
                    if peer != tunnelAddress {
                        tunnel.send(.flowState(rival, from: tunnelAddress), to: peer)
                    }
                } else {
                    learn(connection)
                }
            case .packet(let packet, let origin, let peer):
                if connections[origin]?.translation(of: origin) != packet {
                    tunnel.send(.flowStateMissing(origin), to: peer)
                } else if isWorking(packet.port) {
                    deliver.yield(packet)
                }
            case .flowStateMissing(let key): flows.remove(key)
            case .broadcast(let broadcast, let network): deliver(broadcast, on: network)
            case .flood(let packet, let network):
                report("\(host): floods a VTEP's broadcast")
                perform(.flood(.packet(packet), network))
            }
        }
    }

    // MARK: NAT ports

    private func masquerade(_ connection: Connection, with leaser: PortLeaser) async {
        var outside = connection.received
        do {
            defer { running.remove(.lease(connection.sent)) }
            outside.packet.source.port = try await leaser.takePort(to: outside.packet.destination)
        } catch {
            failedLeases += 1
            return
        }
        natPorts[outside] = leaser
        perform(.packet(connection.sent), natPort: outside.packet.source.port)
    }

    /// Forgets idle flows and connections, and frees their NAT ports.
    func removeExpired(at now: ContinuousClock.Instant) async {
        flows.removeExpired(at: now)
        connections.removeExpired(at: now)
        for (outside, leaser) in natPorts.filter({ connections[$0.key.reply] == nil }) {
            natPorts[outside] = nil
            await leaser.giveBack(outside.packet.source.port, to: outside.packet.destination)
        }
    }
}
