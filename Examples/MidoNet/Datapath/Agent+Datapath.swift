import Datapath
import MidoNetStorage

/// Connects TAP devices to the agent's flows, which decide everything.
extension Agent {
    struct Interface {
        let name: String
        let device: TAPDevice
        var link: EthernetLink
        /// On an uplink with a BGP peer, the address of its daemon.
        let daemonAddress: String?
        /// Nil for an uplink.
        let bridgePort: BridgePort?

        init(_ name: String, _ device: TAPDevice, of port: Port) {
            self.name = name
            self.device = device
            link = EthernetLink(
                gateway: port.network == nil ? port.address : nil,
                machine: port.network == nil ? port.peering?.peerAddress : port.address
            ) { device.send($0) }
            daemonAddress = port.peering == nil ? nil : port.address
            bridgePort = port.network.map { BridgePort(network: $0, id: port.id) }
        }
    }

    /// The flow behind the key in a tunnelled packet's header.
    struct TunnelKey {
        let origin: PortPacket
        let received: PortPacket
        let end = ContinuousClock.now + FlowCache.lifetime * 2
    }

    /// Beyond this, only packets of known connections pass.
    private static let maximumFlows = 100_000
    private static let linkPollInterval = Duration.milliseconds(200)

    func receiver(for port: Port.ID) -> TAPDevice.Receiver {
        { [feed = frames.continuation] in feed.yield((port, $0)) }
    }

    /// Attaches to the devices of this host's ports, and keeps each port's state equal to its link's.
    func followLinks() async throws {
        defer { interfaces = [:] }
        while true {
            interfaces = interfaces.filter { id, interface in
                if interface.name == Port.serviceInterface { return true }
                guard let port = boundPort(id), interface.device.isUp != nil else { return false }
                return port.interface == interface.name
                    && port.network == interface.bridgePort?.network
            }
            for (id, local) in ports {
                let isUp = isLinkUp(id)
                if isUp != local.isInterfaceUp { setInterface(of: id, isUp: isUp) }
                // A link that has just come up may lose the first ARP requests.
                let isSilent = interfaces[id]?.link.machineMAC == nil
                if isSilent, .now < local.changedAt + .seconds(3) { perform(.announcement(id)) }
            }
            try await Task.sleep(for: Self.linkPollInterval)
        }
    }

    private func isLinkUp(_ id: Port.ID) -> Bool {
        guard let port = boundPort(id), let name = port.interface else {
            if known[.port(id)] == nil { fetch(.port(id)) }
            return false
        }
        if name == Port.serviceInterface { return interfaces[id] != nil }
        if interfaces[id] == nil {
            do {
                interfaces[id] = Interface(
                    name, try .attach(to: name, receive: receiver(for: id)), of: port)
                ports[id]?.linkFailure = nil
            } catch {
                if ports[id]?.linkFailure != "\(error)" {
                    report("\(host): port \(id) stays down: \(error)")
                }
                ports[id]?.linkFailure = "\(error)"
            }
        }
        return interfaces[id]?.device.hasLink(named: name) == true
    }

    func receiveFrames() async {
        for await (port, batch) in frames.stream {
            for frame in batch {
                do throws(DropReason) {
                    try receive(frame, at: port)
                } catch {
                    drops[error, default: 0] += 1
                }
            }
        }
    }

    private func receive(_ frame: [UInt8], at port: Port.ID) throws(DropReason) {
        if let ingress = interfaces[port]?.bridgePort {
            return try receive(EthernetFrame(frame), at: ingress)
        }

        guard let (flow, packet) = try interfaces[port]?.link.receive(frame) else { return }
        if flow.destination.address == interfaces[port]?.daemonAddress {
            ports[port]?.daemonLink?.send(packet.bytes)
            return
        }
        try admit(packet, of: flow, at: port)
    }

    /// Applies the datapath's own limits to a packet, and passes it to its flow.
    func admit(_ packet: IPv4Packet, of flow: Packet, at port: Port.ID) throws(DropReason) {
        let key = PortPacket(packet: flow, port: port)
        if packet.isMulticastOrBroadcast { throw .unsupported }
        if case .error = packet.kind, connections[key] == nil { throw .unrelated }
        if flows.count >= Self.maximumFlows, connections[key] == nil { throw .overloaded }
        if packet.bytes.count > settings.mtu {
            guard packet.forbidsFragmentation else { throw .oversized }
            return transmit(packet.rejection(.fragmentationNeeded, mtu: settings.mtu), at: port)
        }
        // A new connection from a reused source port must not inherit the old one's backend.
        if packet.opensConnection, let old = connections[key], old.sent == key.tracked,
            old.received.packet.destination != flow.destination
        {
            connections.remove(old)
            flows.remove(key)
        }
        send(flow, packet, from: port)
    }

    func transmit(_ packet: [UInt8]?, from source: MACAddress = .agent, at port: Port.ID) {
        guard let packet else { return }
        if isWorking(port) {
            interfaces[port]?.link.send(packet, from: source)
        } else if let network = VTEPPort.network(of: port), var valid = try? IPv4Packet(packet[...])
        {
            valid.sourceMAC = source
            performOnCachedData(.toVTEP(valid, network))
        }
    }
}
