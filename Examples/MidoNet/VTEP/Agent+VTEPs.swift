import MidoNetStorage

/// VXLAN between the agent and the machines behind real VTEPs.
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

    func receive(_ datagram: VXLANDatagram) throws {
        let vteps: [VTEPTunnel] = try known.need(.vtepTunnels)
        guard let vtep = vteps.first(where: { $0.address == datagram.sender }) else {
            throw DropReason.unknownSwitch
        }
        let tunnelled = try VXLANFrame(datagram.bytes)
        guard tunnelled.vni == vtep.vni else { throw DropReason.wrongVNI }

        let (frame, bridge) = (tunnelled.frame, try BridgeView(of: vtep.network, in: known))
        let ingress = BridgePort(network: vtep.network, id: bridge.vtepPort, vtep: vtep.id)
        let hasFreeAddress = bridge.isFree(frame.sourceAddress)
        if frame.source == .agent || bridge.macTable.port(of: "\(frame.source)") != nil {
            // A switch that floods an agent's frame may also send it to the proxy.
            if hasFreeAddress { throw DropReason.spoofed }
            return
        }

        guard hasFreeAddress || frame.arpMessage?.isProbe == true, !frame.hasTwoSources else {
            throw DropReason.spoofed
        }
        if hasFreeAddress { learn(frame, from: ingress, into: bridge.arpTable) }
        try switchFrame(frame, from: ingress, bridge)
    }

    /// Puts a machine's MAC address into the network's ARP table, unless it is there already.
    private func learn(_ frame: EthernetFrame, from ingress: BridgePort, into broker: ARPBroker) {
        let machine = Neighbour(frame.sourceAddress, on: ingress.network)
        let (mac, entry) = ("\(frame.source)", broker.cached(machine.address))
        let isKnown = entry?.mac == mac
        if isKnown && entry?.isStale == false || running.contains(.learn(machine)) { return }

        // A storm of addresses is not stored, but the answer to this agent's request always is.
        if !isKnown, !running.contains(.askVTEPs(machine)) {
            let isAdmitted =
                entry == nil
                ? bridgePorts[ingress, default: .init()].admitsEntry(for: machine.address, at: .now)
                : bridgePorts[ingress, default: .init()].admitsChange(at: .now)
            guard isAdmitted else { return }
        }
        launch(.learn(machine)) {
            try await $0.teach(mac, of: machine.address, to: [broker], as: .learn(machine))
        }
    }

    // MARK: To a switch

    func transmit(_ packet: IPv4Packet, toVTEPOn network: Network.ID) throws(Obstacle) {
        let machine = Neighbour(packet.destinationAddress, on: network)
        let vteps = try known.need(.vtepTunnels, [VTEPTunnel].self).filter { $0.network == network }
        let entry = try known.need(.arpTable(machine.device), ARPBroker.self).cached(
            machine.address)

        if entry?.isStale != false {
            let request = ARPMessage(
                senderMAC: packet.sourceMAC, senderAddress: packet.sourceAddress,
                targetAddress: machine.address)
            launch(.askVTEPs(machine)) { try await $0.ask(vteps, request, about: machine) }
        }
        guard let entry, let destination = MACAddress(entry.mac) else {
            guard running.contains(.askVTEPs(machine)) else { return }
            return postpone(.toVTEP(packet, network), until: .arp(machine.address, machine.device))
        }

        // As any bridge does, flood a frame whose destination no switch has learned.
        let holders = vteps.filter { $0.macs.contains(entry.mac) }
        let frame = EthernetFrame(
            destination: destination, source: packet.sourceMAC, payload: .ipv4(packet))
        send(frame, through: holders.isEmpty ? vteps : holders)
    }

    /// The reply may arrive at any agent, which puts it into the ARP table.
    private func ask(_ vteps: [VTEPTunnel], _ request: ARPMessage, about machine: Neighbour)
        async throws
    {
        defer { running.remove(.askVTEPs(machine)) }
        send(EthernetFrame(request, to: .broadcast), through: vteps)
        try await Task.sleep(for: Self.arpTimeout)

        // An expired entry that is renewed with the same MAC address resumes no packets by itself.
        let entry = Tag.arp(machine.address, machine.device)
        resume(entry)
        waiting[entry] = nil
    }

    func send(_ frame: EthernetFrame, through vteps: [VTEPTunnel]) {
        for vtep in vteps {
            guard let address = vtep.address else { continue }
            let bytes = VXLANFrame(vni: vtep.vni, frame: frame).bytes
            tunnel.send(bytes: bytes, to: "\(address):\(VXLANFrame.udpPort)")
        }
    }
}

extension Neighbour {
    /// An address that the network's own ARP table resolves.
    fileprivate init(_ address: String, on network: Network.ID) {
        self.init(address: address, network: network, device: .network(network))
    }
}
