import MidoNetStorage

/// Ethernet, ARP and VXLAN between the agent and the machines behind real VTEPs. Flows decide the rest.
///
/// Every agent does the same. The flooding proxy is the one to which the switch sends its broadcasts.
extension Agent {
    static let maximumQueuedDatagrams = 10_000
    /// How long packets wait for an ARP reply, and the least time between two requests.
    private static let arpTimeout = Duration.seconds(1)

    // MARK: From a switch

    func receiveFromVTEPs() async {
        for await datagram in vxlanDatagrams { performOnCachedData(.fromVTEP(datagram)) }
    }

    func receive(_ datagram: VXLANDatagram) throws(Obstacle) {
        let vteps: [VTEPTunnel] = try known.need(.vtepTunnels)
        guard let vtep = vteps.first(where: { $0.address == datagram.sender }) else {
            return drop(as: .unknownSwitch)
        }

        let frame: VXLANFrame
        do {
            frame = try VXLANFrame(datagram.bytes)
        } catch {
            return drop(as: error)
        }
        guard frame.vni == vtep.vni else { return drop(as: .wrongVNI) }
        try receive(frame, from: vtep)
    }

    private func receive(_ frame: VXLANFrame, from vtep: VTEPTunnel) throws(Obstacle) {
        let network: Network = try known.need(.network(vtep.network))
        let reserved: Set<String> = try known.need(.reservedAddresses(network.id))
        let source = frame.sourceAddress

        if reserved.contains(source) {
            // A switch that floods an agent's frame may also send it to the proxy.
            let isEcho = try portMAC(of: source, on: network.id) == frame.source
            if !isEcho { drop(as: .spoofed) }
            return
        }
        if network.subnet.isAssignable(source) {
            try learn(frame.source, of: Neighbour(source, on: network.id))
        } else if !frame.isARPProbe {
            return drop(as: .spoofed)
        }

        switch frame.payload {
        case .arp(let message):
            guard message.operation == .request,
                let mac = try portMAC(of: message.targetAddress, on: network.id)
            else { return }
            send(.arp(message.reply(from: mac)), from: mac, to: frame.source, through: [vtep])
        case .ipv4(let packet):
            guard reserved.contains(packet.destinationAddress) else {
                return drop(as: .unsupported)
            }
            admit(packet, fromVTEPOn: network.id)
        }
    }

    private func admit(_ packet: IPv4Packet, fromVTEPOn network: Network.ID) {
        do throws(DropReason) {
            let flow = try vtepFragments[network, default: FragmentTable()].flow(of: packet)
            try admit(packet, of: flow, at: VTEPPort.id(on: network))
        } catch {
            drop(as: error)
        }
    }

    /// Puts a machine's MAC address into the network's ARP table, unless it is there already.
    private func learn(_ mac: MACAddress, of machine: Neighbour) throws(Obstacle) {
        let broker: ARPBroker = try known.need(.arpTable(machine.device))
        if let entry = broker.cached(machine.address), !entry.isStale, MACAddress(entry.mac) == mac
        {
            return
        }
        launch(.learn(machine)) { try await $0.store(mac, of: machine, in: broker) }
    }

    private func store(_ mac: MACAddress, of machine: Neighbour, in broker: ARPBroker) async throws
    {
        defer { running.remove(.learn(machine)) }
        do {
            try await broker.heard("\(mac)", from: machine.address)
        } catch {
            try Task.checkCancellation()
            report("\(host): cannot store the MAC address of \(machine.address): \(error)")
            // Otherwise each of the machine's frames would try again.
            try await Task.sleep(for: Self.arpTimeout)
        }
    }

    // MARK: To a switch

    func transmit(_ packet: IPv4Packet, toVTEPOn network: Network.ID) throws(Obstacle) {
        let machine = Neighbour(packet.destinationAddress, on: network)
        let vteps = try known.need(.vtepTunnels, [VTEPTunnel].self).filter { $0.network == network }
        let entry = try known.need(.arpTable(machine.device), ARPBroker.self).cached(
            machine.address)
        guard let source = try portMAC(of: packet.sourceAddress, on: network) else { return }

        if entry?.isStale != false {
            let request = ARPMessage(
                operation: .request, senderMAC: source, senderAddress: packet.sourceAddress,
                targetMAC: .broadcast, targetAddress: machine.address)
            launch(.askVTEPs(machine)) { try await $0.ask(vteps, request, about: machine) }
        }
        guard let entry, let destination = MACAddress(entry.mac) else {
            guard running.contains(.askVTEPs(machine)) else { return }
            return postpone(.toVTEP(packet, network), until: .arp(machine.address, machine.device))
        }

        // As any bridge does, flood a frame whose destination no switch has learned.
        let holders = vteps.filter { $0.macs.contains(entry.mac) }
        send(
            .ipv4(packet), from: source, to: destination, through: holders.isEmpty ? vteps : holders
        )
    }

    /// The reply may arrive at any agent, which puts it into the ARP table.
    private func ask(_ vteps: [VTEPTunnel], _ request: ARPMessage, about machine: Neighbour)
        async throws
    {
        defer { running.remove(.askVTEPs(machine)) }
        send(.arp(request), from: request.senderMAC, to: .broadcast, through: vteps)
        try await Task.sleep(for: Self.arpTimeout)

        // An expired entry that is renewed with the same MAC address resumes no packets by itself.
        let entry = Tag.arp(machine.address, machine.device)
        resume(entry)
        waiting[entry] = nil
    }

    private func send(
        _ payload: VXLANFrame.Payload, from source: MACAddress, to destination: MACAddress,
        through vteps: [VTEPTunnel]
    ) {
        for vtep in vteps {
            guard let address = vtep.address else { continue }
            let frame = VXLANFrame(
                vni: vtep.vni, destination: destination, source: source, payload: payload)
            tunnel.send(bytes: frame.bytes, to: "\(address):\(VXLANFrame.udpPort)")
        }
    }

    // MARK: Both directions

    /// The stored MAC address of the port with this IPv4 address; nil if there is no such port.
    private func portMAC(of address: String, on network: Network.ID) throws(Obstacle) -> MACAddress?
    {
        let reserved: Set<String> = try known.need(.reservedAddresses(network))
        guard reserved.contains(address) else { return nil }

        let port: Port = try known.need(.port(known.need(.owner(address, network))))
        return port.has(address, on: network) ? MACAddress(port.mac) : nil
    }

    private func drop(as reason: DropReason) { drops[reason, default: 0] += 1 }
}

extension Neighbour {
    /// An address that the network's own ARP table resolves.
    fileprivate init(_ address: String, on network: Network.ID) {
        self.init(address: address, network: network, device: .network(network))
    }
}
