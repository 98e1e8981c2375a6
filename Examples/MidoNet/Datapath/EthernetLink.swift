import Datapath
import MidoNetStorage

/// Ethernet and ARP between the agent and the one machine at a port. The agent answers ARP requests
/// with its own MAC address, so only IP packets go further.
struct EthernetLink {
    /// The same on all hosts, so that a machine's ARP cache survives a migration.
    static let agentMAC: [UInt8] = [0x06, 0x4d, 0x49, 0x44, 0x4f, 0x01]
    private static let headerBytes = 14
    private static let ipv4: [UInt8] = [8, 0]
    /// The EtherType, and an ARP header for IPv4 up to the last byte of the operation.
    private static let arp: [UInt8] = [8, 6, 0, 1, 8, 0, 6, 4, 0]
    private static let maximumUnresolvedPackets = 64

    /// On an uplink, the only address for which the agent answers.
    private let gateway: String?
    /// The address to ask for with ARP; nil for the destination of each packet.
    private let machine: [UInt8]?
    private let transmit: ([UInt8]) -> Void
    private var machineMAC: [UInt8]?
    private var unresolved: [[UInt8]] = []
    private var fragments = FragmentTable()

    init(gateway: String? = nil, machine: String? = nil, transmit: @escaping ([UInt8]) -> Void) {
        self.gateway = gateway
        self.machine = machine.flatMap { UInt32(ipv4: $0) }.map {
            withUnsafeBytes(of: $0.bigEndian) { Array($0) }
        }
        self.transmit = transmit
    }

    /// - Returns: nil for an ARP frame.
    mutating func receive(_ frame: [UInt8]) throws(DropReason) -> (flow: Packet, IPv4Packet)? {
        guard frame.count >= Self.headerBytes, frame[6] & 1 == 0 else { throw .malformed }
        if frame[12...].starts(with: Self.arp.prefix(2)) {
            try receiveARP(frame)
            return nil
        }
        guard frame[12...].starts(with: Self.ipv4), frame.starts(with: Self.agentMAC) else {
            throw .unsupported
        }
        let packet = try IPv4Packet(frame[Self.headerBytes...])
        learn(frame[6..<12])
        return (try fragments.flow(of: packet), packet)
    }

    mutating func send(_ packet: [UInt8]) {
        guard packet.count >= IPv4Packet.minimumHeaderBytes else { return }
        if let machineMAC { return send([Self.ipv4[...], packet[...]], to: machineMAC[...]) }
        if unresolved.count < Self.maximumUnresolvedPackets { unresolved.append(packet) }
        let target = machine?[...] ?? packet[16..<20]
        let all = ArraySlice<UInt8>(repeating: 0xff, count: 6)
        send(
            [Self.arp[...], [1], Self.agentMAC[...], packet[12..<16], all, target], to: all
        )
    }

    private func send(_ parts: [ArraySlice<UInt8>], to mac: ArraySlice<UInt8>) {
        var frame = Array(mac) + Self.agentMAC
        for part in parts { frame += part }
        transmit(frame)
    }

    private mutating func receiveARP(_ frame: [UInt8]) throws(DropReason) {
        guard frame.count >= 42, frame[12...].starts(with: Self.arp) else { throw .malformed }
        learn(frame[6..<12])
        let (sender, target) = (frame.address(at: 28), frame.address(at: 38))
        // An answer to a probe or an announcement would look like an address conflict (RFC 5227).
        guard frame[21] == 1, sender != "0.0.0.0", sender != target, target == gateway ?? target
        else { return }
        send(
            [Self.arp[...], [2], Self.agentMAC[...], frame[38..<42], frame[22..<32]],
            to: frame[6..<12])
    }

    private mutating func learn(_ mac: ArraySlice<UInt8>) {
        guard machineMAC?[...] != mac else { return }
        machineMAC = Array(mac)
        for packet in exchange(&unresolved, with: []) { send(packet) }
    }
}
