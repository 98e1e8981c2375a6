import AviaryWire
import Zab

/// A numeric IP address, in the spellings that Apache's `ip` scheme takes: IPv4 may have leading zeros,
/// and IPv6 has neither a zone nor a dotted end. Parsing allocates nothing, since a client's address is
/// parsed for each request that meets an `ip` entry.
struct IPAddress: Sendable {
    /// An IPv4 address is in the top 32 bits.
    let bits: UInt128
    let isIPv6: Bool

    init?(_ text: RawSpan) {
        if let bits = Self.parseIPv4(text) {
            self.bits = UInt128(bits) << 96
            isIPv6 = false
        } else if let bits = Self.parseIPv6(text) {
            self.bits = bits
            isIPv6 = true
        } else {
            return nil
        }
    }

    private static func parseIPv4(_ text: RawSpan) -> UInt32? {
        var bits: UInt32 = 0
        var position = 0
        for index in 0..<4 {
            guard index == 0 || skip(".", in: text, at: &position),
                let part = number(radix: 10, upTo: 0xff, in: text, at: &position)
            else { return nil }
            bits = bits << 8 | part
        }
        return position == text.byteCount ? bits : nil
    }

    /// Up to eight groups of hexadecimal digits with at most one `::`.
    private static func parseIPv6(_ text: RawSpan) -> UInt128? {
        var position = 0
        var groups: UInt128 = 0
        var count = 0
        var countBeforeGap: Int?
        while position < text.byteCount {
            // One colon separates two groups, and two stand for the gap.
            let hasColon = skip(":", in: text, at: &position)
            if hasColon, countBeforeGap == nil, skip(":", in: text, at: &position) {
                countBeforeGap = count
                if position == text.byteCount { break }
            } else if hasColon == (count == 0) {
                return nil
            }

            let start = position
            guard count < 8, let group = number(radix: 16, upTo: 0xffff, in: text, at: &position),
                position - start <= 4
            else { return nil }
            groups = groups &<< 16 | UInt128(group)
            count += 1
        }

        guard let countBeforeGap else { return count == 8 ? groups : nil }
        guard count < 8 else { return nil }
        let tailBits = 16 * (count - countBeforeGap)
        let head = groups >> tailBits
        let tail = groups - head << tailBits
        return head << (128 - 16 * countBeforeGap) | tail
    }

    @inline(__always)
    private static func skip(_ character: Unicode.Scalar, in text: RawSpan, at position: inout Int)
        -> Bool
    {
        guard position < text.byteCount, text.byte(at: position) == UInt8(ascii: character) else {
            return false
        }
        position += 1
        return true
    }

    /// Reads one or more digits; nil if there is none, or the number is too large.
    @inline(__always)
    private static func number(
        radix: UInt32, upTo maximum: UInt32, in text: RawSpan, at position: inout Int
    ) -> UInt32? {
        let start = position
        var value: UInt32 = 0
        while position < text.byteCount, value <= maximum {
            let byte = text.byte(at: position)
            let lowercased = byte | 0x20
            let digit: UInt8
            if (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte) {
                digit = byte - UInt8(ascii: "0")
            } else if radix == 16, (UInt8(ascii: "a")...UInt8(ascii: "f")).contains(lowercased) {
                digit = lowercased - UInt8(ascii: "a") + 10
            } else {
                break
            }
            value = value * radix + UInt32(digit)
            position += 1
        }
        return position > start && value <= maximum ? value : nil
    }

    /// Formats an address as Java does, since ACLs use that form: all eight IPv6 groups, without
    /// leading zeros. An IPv4-mapped address becomes plain IPv4.
    static func javaText(of address: String) -> String {
        guard address.contains(":") else { return address }
        let mapped = "::ffff:"
        if address.hasPrefix(mapped) && address.contains(".") {
            return String(address.dropFirst(mapped.count))
        }
        return HostText.canonical(address)
    }
}

extension RemoteAddress {
    /// - Parameter ipAddress: a numeric address, as the OS formats it.
    package init(ipAddress: String, port: Int) {
        self.init(host: ByteString(IPAddress.javaText(of: ipAddress)), port: port)
    }
}
