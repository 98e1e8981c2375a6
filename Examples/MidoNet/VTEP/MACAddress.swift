/// An Ethernet address, written as `02:00:00:00:00:01`.
struct MACAddress: Hashable, Sendable, LosslessStringConvertible {
    static let byteCount = 6
    static let broadcast = MACAddress(in: Array(repeating: 0xff, count: byteCount), at: 0)

    let bytes: [UInt8]

    init(in frame: [UInt8], at offset: Int) {
        bytes = Array(frame[offset..<offset + Self.byteCount])
    }

    init?(_ text: String) {
        let parts = text.split(separator: ":", omittingEmptySubsequences: false)
        bytes = parts.compactMap { UInt8($0, radix: 16) }
        guard parts.count == Self.byteCount, bytes.count == Self.byteCount else { return nil }
    }

    var isUnicast: Bool { bytes[0] & 1 == 0 }

    var description: String {
        bytes.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined(separator: ":")
    }
}
