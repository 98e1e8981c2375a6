import AviaryWire
import CChecksums

/// Adler-32 (RFC 1950), the checksum of each log entry and of snapshots.
package struct Adler32: Hashable, Sendable {
    /// One more than the sum of the bytes.
    private var low: UInt64 = 1
    /// The sum of the values of `low` after each byte.
    private var high: UInt64 = 0

    private static let modulus: UInt64 = 65521
    /// The number of bytes summed between two modulo reductions; far too few to overflow 64 bits.
    /// It is also the most for which `aviary_adler32_add` uses AVX2.
    private static let runByteCount = 1 << 20

    package init() {}

    /// The checksum as stored in files; never negative.
    package var value: Int64 { Int64(high << 16 | low) }

    package mutating func update(_ bytes: RawSpan) {
        var start = 0
        while start < bytes.byteCount {
            let end = min(start + Self.runByteCount, bytes.byteCount)
            add(bytes.extracting(start..<end))
            low %= Self.modulus
            high %= Self.modulus
            start = end
        }
    }

    package static func checksum(_ bytes: RawSpan) -> Int64 {
        var adler = Adler32()
        adler.update(bytes)
        return adler.value
    }

    private mutating func add(_ bytes: RawSpan) {
        unsafe bytes.withUnsafeBytes {
            unsafe aviary_adler32_add(&low, &high, $0.baseAddress, $0.count)
        }
    }
}
