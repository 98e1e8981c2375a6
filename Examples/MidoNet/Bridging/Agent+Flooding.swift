import FoundationEssentials
import MidoNetStorage

/// Copies broadcasts, multicasts and unknown unicasts to a bridge's other ports. Nothing is stored.
extension Agent {
    /// - Parameter egress: the only port that gets the frame; nil for all.
    /// - Returns: false if the frame is over its port's limit, or a duplicate.
    @discardableResult
    func flood(
        _ frame: EthernetFrame, of flow: Packet? = nil, from ingress: BridgePort,
        to egress: Port.ID? = nil, _ bridge: BridgeView
    ) throws -> Bool {
        let peers: Set<String> = try known.need(.allTunnels)
        var reachesVTEPs = egress == nil || egress == bridge.vtepPort
        if let flow, ingress.vtep == nil {
            var simulation = Simulation(known: known)
            let sent = PortPacket(packet: flow, port: ingress.id)
            if try !simulation.checkSender(ofFlooded: sent, bridge) { reachesVTEPs = false }
        }

        let flooded = FloodedFrame(
            ingress: ingress, host: host, egress: egress, flow: flow, bytes: Data(frame.bytes))
        guard admitsFlood(from: ingress), receive(flooded) else { return false }

        // Agents come first, so that they recognize the frame if a switch echoes it.
        for peer in peers where peer != tunnelAddress { tunnel.send(.flooded(flooded), to: peer) }
        if reachesVTEPs { send(frame, through: bridge.vteps.filter { $0.id != ingress.vtep }) }
        return true
    }

    func admitsFlood(from ingress: BridgePort) -> Bool {
        let isAdmitted = bridgePorts[ingress, default: .init()].floods.admits(at: .now)
        if !isAdmitted { drops[.storm, default: 0] += 1 }
        return isAdmitted
    }

    /// Hands a copy to each of this host's ports on the bridge, and returns false for a duplicate.
    @discardableResult
    func receive(_ frame: FloodedFrame) -> Bool {
        guard recentFloods.insert(frame, at: .now) else { return false }

        // Each copy waits by itself for the firewalls that it needs, so none is delivered twice.
        for port in workingPorts where port.network == frame.ingress.network {
            let isReceiver = port.id != frame.ingress.id && port.id == frame.egress ?? port.id
            if isReceiver { perform(.copy(frame, to: port)) }
        }
        return true
    }

    func deliver(_ frame: FloodedFrame, to port: Port) throws {
        guard isWorking(port.id), boundPort(port.id)?.network == port.network else { return }
        if let flow = frame.flow {
            var simulation = Simulation(known: known)
            let sent = PortPacket(packet: flow, port: frame.ingress.id)
            try simulation.filterCopy(of: sent, for: port, on: frame.ingress.network)
        }
        interfaces[port.id]?.device.send(Array(frame.bytes))
    }
}
