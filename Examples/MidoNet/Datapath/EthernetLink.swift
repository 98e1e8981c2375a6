import Datapath

/// Ethernet and ARP between the agent and the one machine at a port.
///
/// A bridge's ports only send through it. On other links it also receives, and answers ARP requests with
/// the agent's MAC address, so only IP packets go further.
struct EthernetLink {
    private static let ipv4: [UInt8] = [8, 0]
    private static let maximumUnresolvedPackets = 64

    /// On an uplink, the only address for which the agent answers.
    private let gateway: String?
    /// The address to ask for with ARP; nil for the destination of each packet.
    private let machine: String?
    private let transmit: ([UInt8]) -> Void
    private(set) var machineMAC: MACAddress?
    private var unresolved: [(packet: [UInt8], source: MACAddress)] = []
    private var fragments = FragmentTable()

    init(gateway: String? = nil, machine: String? = nil, transmit: @escaping ([UInt8]) -> Void) {
        self.gateway = gateway
        self.machine = machine
        self.transmit = transmit
    }

    /// - Returns: nil for an ARP frame.
    mutating func receive(_ bytes: [UInt8]) throws(DropReason) -> (flow: Packet, IPv4Packet)? {
        let frame = try EthernetFrame(bytes)
        switch frame.payload {
        case .arp(let message):
            learn(frame.source)
            answer(message, to: frame.source)
            return nil
        case .ipv4(let packet):
            guard frame.destination == .agent else { throw .unsupported }
            learn(frame.source)
            return (try fragments.flow(of: packet), packet)
        }
    }

    mutating func send(_ packet: [UInt8], from source: MACAddress = .agent) {
        guard packet.count >= IPv4Packet.minimumHeaderBytes else { return }
        if let machineMAC {
            return transmit(machineMAC.bytes + source.bytes + Self.ipv4 + packet)
        }

        if unresolved.count < Self.maximumUnresolvedPackets { unresolved.append((packet, source)) }
        ask(for: machine ?? packet.address(at: 16), from: source, at: packet.address(at: 12))
    }

    func ask(for address: String, from mac: MACAddress, at sender: String) {
        let request = ARPMessage(senderMAC: mac, senderAddress: sender, targetAddress: address)
        transmit(EthernetFrame(request, to: .broadcast).bytes)
    }

    mutating func learn(_ mac: MACAddress) {
        guard machineMAC != mac else { return }
        machineMAC = mac
        for (packet, source) in exchange(&unresolved, with: []) { send(packet, from: source) }
    }

    private func answer(_ message: ARPMessage, to source: MACAddress) {
        // An answer to a probe or an announcement would look like an address conflict (RFC 5227).
        guard message.operation == .request, !message.isProbe, !message.isAnnouncement,
            gateway == nil || gateway == message.targetAddress
        else { return }
        transmit(EthernetFrame(message.reply(from: .agent), to: source).bytes)
    }
}
