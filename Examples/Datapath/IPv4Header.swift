/// The validated header of an IPv4 packet. Offsets count from the start of the bytes that hold it.
package struct IPv4Header: Sendable {
    package static let tcp: UInt8 = 6
    package static let udp: UInt8 = 17
    private static let icmp: UInt8 = 1

    package let transport: UInt8
    /// The payload, without any padding of the frame.
    package let body: Range<Int>
    /// Such a fragment has no ports.
    package let isLaterFragment: Bool

    /// Nil if the packet is malformed.
    package init?(in bytes: [UInt8], at start: Int = 0) {
        guard let first = Self.end(in: bytes, at: start) else { return nil }
        let (end, offset) = (start + bytes[word: start + 2], (bytes[word: start + 6] & 0x1fff) * 8)
        guard (first...bytes.count).contains(end), bytes.checksum(of: start..<first) == 0 else {
            return nil
        }
        (transport, body, isLaterFragment) = (bytes[start + 9], first..<end, offset > 0)
        let minimum =
            transport == Self.tcp ? 20 : transport == Self.udp || transport == Self.icmp ? 8 : 0
        // Neither may a header be split over fragments, nor overwritten by one (RFC 1858).
        guard (isLaterFragment ? offset : body.count) >= minimum else { return nil }
    }

    /// The offset after a header; nil if there is no whole header of version 4.
    package static func end(in bytes: [UInt8], at start: Int) -> Int? {
        guard start < bytes.count, (0x45...0x4f).contains(bytes[start]) else { return nil }
        let end = start + Int(bytes[start] & 15) * 4
        return end <= bytes.count ? end : nil
    }
}
