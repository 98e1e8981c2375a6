import AviaryClient
import AviaryRecipes
import MidoNetStorage
import Shared

extension Agent {
    private static let maximumWaitingPerLease = 64

    /// Takes a packet from a virtual machine, or from the outside.
    ///
    /// - Parameter payload: nil for a simulated packet.
    func send(_ packet: Packet, _ payload: IPv4Packet? = nil, from port: Port.ID) {
        guard isWorking(port) || VTEPPort.network(of: port) != nil else { return }
        let key = PortPacket(packet: packet, port: port)
        if let flow = flows[key] {
            forward(key, payload, by: flow)
        } else {
            perform(.packet(key, payload))
        }
    }

    private func forward(_ key: PortPacket, _ payload: IPv4Packet?, by flow: Flow) {
        switch (flow.action, payload) {
        case (.drop, nil):
            if let code = flow.icmp {
                icmpErrors.continuation.yield(ICMPError(code: code, cause: key))
            }
        case (.deliver, nil): if isWorking(flow.received.port) { deliver.yield(flow.received) }
        case (.tunnel(let peer), nil):
            tunnel.send(.packet(flow.received, origin: key, from: tunnelAddress), to: peer)
        case (.drop, let packet?):
            transmit(flow.icmp.flatMap { packet.rejection($0) }, at: key.port)
        case (.deliver, let packet?):
            let bytes = packet.translated(to: flow.received.packet)
            transmit(bytes, from: flow.source(of: packet), at: flow.received.port)
        case (.tunnel(let peer), let packet?):
            let bytes = packet.translated(to: flow.received.packet)
            let mac = flow.source(of: packet)
            tunnel.send(.ip(bytes, source: mac, key: flow.tunnelKey, from: tunnelAddress), to: peer)
        }
    }

    func process(_ key: PortPacket, _ payload: IPv4Packet?, natPort: Int?) throws(Obstacle) {
        if let flow = flows[key] { return forward(key, payload, by: flow) }
        var findings = Simulation.Findings()
        var flow = Flow(action: .drop, received: key, tags: [])
        do throws(Obstacle) {
            let (connection, egress, owner, peer) = try simulate(key, natPort, &findings)
            flow.action = owner == host ? .deliver : .tunnel(to: peer)
            flow.received = PortPacket(packet: connection.translation(of: key).packet, port: egress)
            flow.isBridged = !findings.isRouted && flow.received.packet == key.packet
            learn(connection)
            for other in findings.uplinkTunnels.union([peer]) where other != tunnelAddress {
                tunnel.send(.flowState(connection, from: tunnelAddress), to: other)
            }
            if owner != host, payload != nil {
                flow.tunnelKey = .random(in: 1 ... .max)
                tunnelKeys[flow.tunnelKey] = TunnelKey(origin: key, received: flow.received)
                tunnel.send(
                    .tunnelKey(flow.tunnelKey, origin: key, received: flow.received), to: peer)
            }
            // A connection is stored with its first packet, so most replies need no second write.
            if key.tracked == connection.sent || !connections.isNew(connection, at: .now) {
                save(connection)
            }
        } catch {
            switch error {
            case .dropped(_, let icmp): flow.icmp = icmp
            case .needsNATPort(let router, let connection):
                let leaser: PortLeaser = try known.need(
                    .natBlocks(router, address: connection.received.packet.source.address))
                if launch(.lease(key), { await $0.masquerade(connection, with: leaser) }),
                    awaitingNATPort[key, default: []].count < Self.maximumWaitingPerLease
                {
                    awaitingNATPort[key, default: []].append(payload)
                }
                return
            default: throw error
            }
        }
        flow.tags = findings.tags
        flows.add(flow, for: key, at: .now)
        forward(key, payload, by: flow)
        if findings.isSenderUnknown, payload == nil { perform(.announcement(key.port)) }
        if let stale = findings.staleNeighbour { resolve(stale, .arp(stale.address, stale.device)) }
    }

    /// The simulation must be gone before `connections` changes, or the table would be copied.
    private func simulate(
        _ key: PortPacket, _ natPort: Int?, _ findings: inout Simulation.Findings
    ) throws(Obstacle) -> (Connection, Port.ID, Host.ID, String) {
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
                if let rival = connections.rival(of: connection),
                    ports.keys.contains(where: {
                        Port.tracked($0) == connection.received.port && isWorking($0)
                    })
                {
                    if peer != tunnelAddress {
                        tunnel.send(.flowState(rival, from: tunnelAddress), to: peer)
                    }
                } else {
                    learn(connection)
                }
            case .packet(let packet, let origin, let peer):
                if connections[origin]?.translation(of: origin) != packet.tracked {
                    tunnel.send(.flowStateMissing(origin), to: peer)
                } else if isWorking(packet.port) {
                    deliver.yield(packet)
                }
            case .flowStateMissing(let key): flows.remove(key)
            case .tunnelKey(let key, let origin, let received):
                tunnelKeys[key] = TunnelKey(origin: origin, received: received)
            case .ip(let packet, let source, let key, let peer):
                if let flow = tunnelKeys[key],
                    connections[flow.origin]?.translation(of: flow.origin) == flow.received.tracked
                {
                    transmit(packet, from: source, at: flow.received.port)
                } else {
                    tunnel.send(.tunnelKeyMissing(key), to: peer)
                }
            case .tunnelKeyMissing(let key):
                if let flow = tunnelKeys.removeValue(forKey: key) { flows.remove(flow.origin) }
            case .flooded(let flooded): receive(flooded)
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
            failedLeases += awaitingNATPort.removeValue(forKey: connection.sent)?.count ?? 0
            return
        }
        natPorts[outside] = leaser
        for payload in awaitingNATPort.removeValue(forKey: connection.sent) ?? [] {
            perform(.packet(connection.sent, payload), natPort: outside.packet.source.port)
        }
    }

    /// Forgets idle MAC addresses, flows and connections, and frees their NAT ports.
    func removeExpired(at now: ContinuousClock.Instant) async {
        ageAddresses(at: now)
        recentFloods.removeExpired(at: now)
        flows.removeExpired(at: now)
        connections.removeExpired(at: now)
        for key in tunnelKeys.filter({ $0.value.end <= now }).keys { tunnelKeys[key] = nil }
        for (outside, leaser) in natPorts.filter({ connections[$0.key.reply] == nil }) {
            natPorts[outside] = nil
            await leaser.release(outside.packet.source.port, to: outside.packet.destination)
        }
    }
}
