import MidoNetStorage

/// Answers machines' ARP requests from the network's table, and has the table filled where it cannot.
extension Agent {
    /// When a request that waits for its answer looks at the table again: half a second in all.
    private static let lookupDelays = (0..<7).map { Duration.milliseconds(4 << $0) }

    /// The sender has been checked and learned, so a reply for a port has done its job already.
    func switchARP(
        _ message: ARPMessage, in frame: EthernetFrame, at port: BridgePort, _ bridge: BridgeView
    ) throws {
        let isReply = message.operation == .reply
        if message.isAnnouncement || isReply && !frame.destination.isUnicast {
            try flood(frame, from: port, bridge)
        } else if port.vtep != nil, bridge.isFree(message.targetAddress) {
            // Machines behind VTEPs answer each other.
            try flood(frame, from: port, to: isReply ? bridge.vtepPort : nil, bridge)
        } else if !isReply {
            try answer(message, in: frame, from: port, bridge)
        }
    }

    private func answer(
        _ request: ARPMessage, in frame: EthernetFrame, from ingress: BridgePort,
        _ bridge: BridgeView
    ) throws {
        let address = request.targetAddress
        let owner = try bridge.port(with: address, in: known)
        if owner == ingress.id { return }

        // A unicast request checks the sender's cache. The table may be as old, so the owner is asked too.
        let mac = bridge.mac(of: address, owner: owner)
        if mac != nil, owner == nil || !frame.destination.isUnicast {
            return reply(to: request, at: ingress, with: mac, bridge)
        }

        // Only its owner is asked for a port's address.
        var expectsReply = false
        let maySpread = request.isProbe || bridge.network.subnet.contains(request.senderAddress)
        if let owner {
            expectsReply = try known.need(.isActive(owner), Bool.self) && admitsFlood(from: ingress)
            if expectsReply { perform(.flood(.arpRequest(address: address), ingress.network)) }
        } else if bridge.isFree(address), frame.destination != .agent, maySpread {
            let isSent = try flood(frame, from: ingress, bridge)
            expectsReply = isSent && !bridge.vteps.isEmpty
        }

        guard expectsReply, mac == nil else {
            return reply(to: request, at: ingress, with: mac, bridge)
        }
        launch(.answer(request, ingress)) {
            try await $0.answerLater(request, from: ingress, owner: owner, bridge)
        }
    }

    private func answerLater(
        _ request: ARPMessage, from ingress: BridgePort, owner: Port.ID?, _ bridge: BridgeView
    ) async throws {
        defer { running.remove(.answer(request, ingress)) }
        var mac: MACAddress?
        for delay in Self.lookupDelays where mac == nil {
            try await Task.sleep(for: delay)
            mac = bridge.mac(of: request.targetAddress, owner: owner)
        }
        reply(to: request, at: ingress, with: mac, bridge)
    }

    /// - Parameter mac: nil if no machine has answered. The address is then a load balancer's or a
    ///   gateway's, or its packets get an ICMP error. In each case the agent takes them.
    private func reply(
        to request: ARPMessage, at ingress: BridgePort, with mac: MACAddress?, _ bridge: BridgeView
    ) {
        // The agent's own answer to a probe would look like an address conflict.
        guard mac != nil || ingress.vtep == nil && !request.isProbe else { return }

        let frame = EthernetFrame(request.reply(from: mac ?? .agent), to: request.senderMAC)
        if let vtep = ingress.vtep {
            send(frame, through: bridge.vteps.filter { $0.id == vtep })
        } else {
            interfaces[ingress.id]?.device.send(frame.bytes)
        }
    }
}
