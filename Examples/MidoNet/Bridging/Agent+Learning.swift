import MidoNetStorage

/// Fills the MAC and ARP tables from the frames of this host's virtual machines.
extension Agent {
    /// - Returns: whether the bridge's table has the address on this port yet.
    func learn(_ mac: MACAddress, at port: BridgePort, _ bridge: BridgeView) throws(DropReason)
        -> Bool
    {
        let holder = bridge.port(of: mac)
        guard holder == nil || holder == port.id, mac != .agent else {
            bridgePorts[port]?.addresses[mac] = nil
            throw .spoofed
        }

        if bridgePorts[port]?.renew(mac, at: .now) == true {
            if holder != nil { return true }
        } else if !bridgePorts[port, default: .init()].add(mac, at: .now) {
            throw .tooManyAddresses
        }

        // After a migration the table has the entry already, but in the former host's session.
        launch(.store(mac, port)) { try await $0.store(mac, of: port, in: bridge.macTable) }
        return holder != nil
    }

    /// Takes the sender of an ARP message as the machine that has the port's IP address.
    func learn(
        _ mac: MACAddress, asMachineOf port: Port, at ingress: BridgePort, _ bridge: BridgeView
    ) throws(Obstacle) {
        interfaces[port.id]?.link.learn(mac)
        let brokers = try arpTables(of: bridge.network)
        let entries = brokers.map { $0.cached(port.address) }
        if entries.allSatisfy({ $0?.mac == "\(mac)" && $0?.isStale == false }) { return }

        // While a machine alternates between addresses, the old entry still leads to its port.
        let old = bridge.mac(of: port.address, owner: port.id)
        let isChange = old != nil && old != mac && entries.allSatisfy { $0 != nil }
        if isChange, bridgePorts[ingress]?.admitsChange(at: .now) != true { return }

        launch(.announce(port.id)) { agent in
            try await agent.teach("\(mac)", of: port.address, to: brokers, as: .announce(port.id))
            await agent.askAgain(port.id, unlessAt: mac)
        }
    }

    /// Another announcement may have arrived during the write.
    private func askAgain(_ port: Port.ID, unlessAt mac: MACAddress) {
        if interfaces[port]?.link.machineMAC != mac { perform(.announcement(port)) }
    }

    func ageAddresses(at now: ContinuousClock.Instant) {
        for port in Array(bridgePorts.keys) where port.vtep == nil {
            let isUp = isWorking(port.id) && interfaces[port.id]?.bridgePort == port
            let expired = bridgePorts[port]?.removeExpired(at: now, isUp: isUp) ?? []
            if !isUp, bridgePorts[port]?.addresses.isEmpty == true { bridgePorts[port] = nil }

            guard let table = known[.macTable(port.network)] as? Bridge else { continue }
            for mac in expired {
                waiting[.mac("\(mac)", port.network)] = nil
                launch(.store(mac, port)) { try await $0.store(mac, of: port, in: table) }
            }
        }
    }

    /// Adds or removes this agent's entry, until the table agrees with the port.
    private func store(_ mac: MACAddress, of port: BridgePort, in table: Bridge) async throws {
        defer { running.remove(.store(mac, port)) }
        var stored: Bool?
        while case let isHeld = bridgePorts[port]?.addresses[mac] != nil, isHeld != stored {
            do {
                try await isHeld
                    ? table.claim("\(mac)", for: port.id) : table.forget("\(mac)", on: port.id)
                stored = isHeld
            } catch {
                try await pause(after: error, storing: "\(mac) on port \(port.id)")
            }
        }
    }
}
