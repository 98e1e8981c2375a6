/// Finds the flow of each packet on a link. Only a datagram's first fragment has the ports for that.
struct FragmentTable {
    private static let maximumDatagrams = 1024

    private var flows: [[UInt8]: Packet] = [:]

    mutating func flow(of packet: IPv4Packet) throws(DropReason) -> Packet {
        switch packet.kind {
        case .error(let quoted): return quoted.reply
        case .plain(let flow):
            if packet.hasMoreFragments {
                if flows.count >= Self.maximumDatagrams { flows = [:] }
                flows[packet.datagramID] = flow
            }
            return flow
        case .laterFragment:
            guard let flow = flows[packet.datagramID] else { throw .unrelated }
            return flow
        }
    }
}
