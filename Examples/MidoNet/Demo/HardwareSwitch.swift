import AviaryClient
import MidoNetStorage
import Shared

/// A simulated VTEP. It cannot replicate a broadcast, so it sends it to its zone's flooding proxy.
struct HardwareSwitch {
    static let dhcpDiscover = Packet(
        source: Endpoint("0.0.0.0", 68), destination: Endpoint("255.255.255.255", 67))

    let vtep: VTEP
    let view: ClusterView
    let tunnel: Tunnel<Frame>

    /// - Returns: whether the packet has left this host; nil if the VTEP has no proxy.
    @discardableResult
    func broadcast(_ packet: Packet) -> Bool? {
        guard let network = vtep.network, let host = view.proxyHost(of: vtep) else { return nil }
        return tunnel.send(.flood(packet, network), to: host.tunnelAddress)
    }
}
