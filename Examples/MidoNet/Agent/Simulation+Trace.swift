import MidoNetStorage

/// Takes a real machine's packet through the agent's decisions, for the command `trace`.
extension Simulation {
    typealias Fate = (text: String, arrives: Bool)

    /// - Throws: `Obstacle.unknown`, until all data has been read.
    mutating func trace(_ sent: PortPacket) throws -> Fate {
        var isFlooded = false
        do {
            guard try need(.isActive(sent.port), Bool.self) else {
                throw Obstacle.dropped(reason: "port \(sent.port) is down")
            }

            if let network = try need(.port(sent.port), Port.self).network {
                // A machine resolves any other address with ARP, and the agent answers if nobody does.
                let bridge = try BridgeView(of: network, in: known)
                let isGroup = bridge.isGroup(sent.packet.destination.address)
                isFlooded = !takesFlow(sent, to: isGroup ? .broadcast : .agent, bridge)
                if isFlooded { return try traceFlood(of: sent, bridge) }
            }
            if try VTEPPort.network(of: run(sent).egress) == nil { return ("delivered", true) }
            return (
                "sent to the network's VTEPs; a machine there may or may not have the address", true
            )
        } catch Obstacle.dropped(let reason, let icmp?) where !isFlooded {
            return ("the sender gets ICMP \(icmp.rawValue)\ndropped: \(reason)", false)
        } catch {
            return ("dropped: \(try Self.reason(for: error))", false)
        }
    }

    private mutating func traceFlood(of sent: PortPacket, _ bridge: BridgeView) throws -> Fate {
        note("enters at port \(sent.port)", .port(sent.port))
        note("is flooded on network \(bridge.network.id)", .network(bridge.network.id))
        let reachesVTEPs = try checkSender(ofFlooded: sent, bridge) && !bridge.vteps.isEmpty
        var receivers = reachesVTEPs ? ["the network's VTEPs"] : []

        for address in bridge.reserved.sorted() {
            do {
                guard let id = try bridge.port(with: address, in: known), id != sent.port
                else { continue }
                let port: Port = try need(.port(id))
                _ = try activeHost(of: port)
                try filterCopy(of: sent, for: port, on: bridge.network.id)
                receivers.append("port \(id)")
            } catch {
                let reason = try Self.reason(for: error)
                note("\(address) gets no copy: \(reason)", .network(bridge.network.id))
            }
        }
        if receivers.isEmpty { throw Obstacle.dropped(reason: "no port gets a copy") }
        return ("flooded to \(receivers.joined(separator: ", "))", true)
    }

    /// Throws an error again unless it ends the packet's path.
    private static func reason(for error: any Error) throws -> String {
        switch error {
        case Obstacle.dropped(let reason, _): reason
        case Obstacle.missing(let tag): "\(tag) is missing or unreadable"
        default: throw error
        }
    }
}
