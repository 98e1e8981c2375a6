import Datapath
import MidoNetStorage

/// An ARP request or reply for IPv4 over Ethernet (RFC 826).
struct ARPMessage: Hashable, Sendable {
    enum Operation: UInt8 {
        case request = 1
        case reply = 2
    }

    /// The sender's address in a probe, by which a machine checks that an address is free (RFC 5227).
    static let noAddress = "0.0.0.0"
    /// The kinds and lengths of both addresses, and the first byte of the operation.
    private static let header: [UInt8] = [0, 1, 8, 0, 6, 4, 0]
    private static let byteCount = 28

    var operation = Operation.request
    var senderMAC: MACAddress
    var senderAddress: String
    var targetMAC = MACAddress.zero
    var targetAddress: String

    var isProbe: Bool { operation == .request && senderAddress == Self.noAddress }
    /// Whether the sender publishes its own address, in a gratuitous ARP.
    var isAnnouncement: Bool { senderAddress == targetAddress }

    var bytes: [UInt8] {
        var bytes = Self.header + [operation.rawValue]
        for (mac, address) in [(senderMAC, senderAddress), (targetMAC, targetAddress)] {
            bytes += mac.bytes
            withUnsafeBytes(of: (UInt32(ipv4: address) ?? 0).bigEndian) { bytes += $0 }
        }
        return bytes
    }

    /// The answer to this request, from the owner of its target address.
    func reply(from mac: MACAddress) -> ARPMessage {
        ARPMessage(
            operation: .reply, senderMAC: mac, senderAddress: targetAddress, targetMAC: senderMAC,
            targetAddress: senderAddress)
    }
}

extension ARPMessage {
    init(_ bytes: [UInt8]) throws(DropReason) {
        guard bytes.count >= Self.byteCount, bytes.starts(with: Self.header),
            let operation = Operation(rawValue: bytes[Self.header.count])
        else { throw .malformed }

        self.init(
            operation: operation, senderMAC: MACAddress(in: bytes, at: 8),
            senderAddress: bytes.address(at: 14), targetMAC: MACAddress(in: bytes, at: 18),
            targetAddress: bytes.address(at: 24))
    }
}
