import MidoNetStorage

/// Decides whether a real frame on a bridge takes a flow, is flooded, or is answered by the agent.
extension Agent {
    /// Takes a frame from a virtual machine. The packets of an established flow need no table.
    func receive(_ frame: EthernetFrame, at ingress: BridgePort) throws(DropReason) {
        if case .ipv4(let packet) = frame.payload {
            let flow = try bridgePorts[ingress, default: .init()].fragments.flow(of: packet)
            let action = flows[PortPacket(packet: flow, port: ingress.id)]?.action ?? .drop
            if action != .drop, bridgePorts[ingress]?.renew(frame.source, at: .now) == true {
                return try admit(packet, of: flow, at: ingress.id)
            }
        }
        performOnCachedData(.frame(frame, ingress))
    }

    /// Checks and learns a virtual machine's addresses, and then switches its frame.
    func process(_ frame: EthernetFrame, from ingress: BridgePort) throws {
        guard isWorking(ingress.id) else { return }
        if frame.hasTwoSources { throw DropReason.spoofed }
        let port: Port = try known.need(.port(ingress.id))
        let bridge = try BridgeView(of: ingress.network, in: known)

        // The frame waits for its address's entry, so that no receiver can claim the address first.
        guard try learn(frame.source, at: ingress, bridge) else {
            return postpone(.frame(frame, ingress), until: .mac("\(frame.source)", ingress.network))
        }

        if let message = frame.arpMessage {
            // A port with a route may ask from an address outside the subnet. Nobody else sees that.
            let isQuestion = message.operation == .request && !message.isAnnouncement
            if message.senderAddress == port.address {
                try learn(frame.source, asMachineOf: port, at: ingress, bridge)
            } else if !isQuestion || bridge.network.subnet.contains(message.senderAddress) {
                throw DropReason.spoofed
            }
        } else if frame.sourceAddress != port.address, port.routes == nil {
            throw DropReason.spoofed
        }
        try switchFrame(frame, from: ingress, bridge)
    }

    func switchFrame(_ frame: EthernetFrame, from ingress: BridgePort, _ bridge: BridgeView) throws
    {
        switch frame.payload {
        case .arp(let message): try switchARP(message, in: frame, at: ingress, bridge)
        case .ipv4(let packet):
            let flow = try bridgePorts[ingress, default: .init()].fragments.flow(of: packet)
            let sent = PortPacket(packet: flow, port: ingress.id)
            if Simulation(known: known, connections: connections)
                .takesFlow(sent, to: frame.destination, bridge)
            {
                // A machine behind a VTEP reaches no router.
                guard ingress.vtep == nil || bridge.reserved.contains(flow.destination.address)
                else { throw DropReason.unsupported }
                return try admit(packet, of: flow, at: ingress.id)
            }

            if case .error = packet.kind { throw DropReason.unrelated }
            guard packet.bytes.count <= settings.mtu else { throw DropReason.oversized }
            // Without a connection to the ensemble, the cached firewalls may be out of date.
            guard zk?.state.isConnected == true else { return }
            let egress = bridge.port(of: frame.destination)
            guard try flood(frame, of: flow, from: ingress, to: egress, bridge) else { return }

            // The receiver may be a machine behind a VTEP whose entry has expired. Its reply must pass.
            let connection = Connection(flow, from: ingress.id, to: bridge.vtepPort)
            let isForVTEP = !bridge.vteps.isEmpty && bridge.isFree(flow.destination.address)
            if isForVTEP, connection.keys.allSatisfy({ connections[$0] == nil }) {
                learn(connection)
            }
        }
    }
}
