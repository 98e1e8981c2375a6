import Datapath
import OpenNetVMDatastore

/// A frame on its way through a service chain.
struct ChainedFrame: Sendable {
    /// IEEE's first EtherType for experiments.
    static let etherType = 0x88b5
    static let maximumChainLength = 16
    /// The outer Ethernet header, the origin, the exit port, the instance, and the chain's length.
    private static let fixedBytes = Frame.headerBytes + 9

    var frame: Frame
    /// The services that it has yet to pass.
    var chain: ArraySlice<Int>
    /// The host at which it has entered, and the port by which it leaves there.
    let origin: MACAddress
    let exitPort: UInt8
    /// Which of the receiving host's instances has been chosen.
    var instance: UInt8 = 0

    func encapsulated(from source: MACAddress, to destination: MACAddress) -> [UInt8] {
        var bytes = destination.bytes
        bytes.reserveCapacity(Self.fixedBytes + 2 * chain.count + frame.bytes.count)
        bytes += source.bytes
        bytes += [UInt8(Self.etherType >> 8), UInt8(Self.etherType & 0xff)]
        bytes += origin.bytes
        bytes += [exitPort, instance, UInt8(chain.count)]
        for service in chain { bytes += [UInt8(service >> 8), UInt8(service & 0xff)] }
        bytes += frame.bytes
        return bytes
    }
}

extension ChainedFrame {
    /// Nil if it is malformed.
    init?(encapsulated bytes: [UInt8]) {
        guard bytes.count >= Self.fixedBytes, bytes[word: 12] == Self.etherType,
            bytes[22] <= Self.maximumChainLength
        else { return nil }
        let end = Self.fixedBytes + 2 * Int(bytes[22])
        guard let frame = Frame(Array(bytes.dropFirst(end))) else { return nil }
        self.init(
            frame: frame,
            chain: stride(from: Self.fixedBytes, to: end, by: 2).map { bytes[word: $0] }[...],
            origin: MACAddress(bytes: bytes[14..<20]), exitPort: bytes[20], instance: bytes[21])
    }
}
