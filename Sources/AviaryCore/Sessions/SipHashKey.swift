/// The 128-bit key of SipHash-2-4. Without the key, a hash reveals nothing about any other.
///
/// Source: Aumasson and Bernstein, "SipHash: a fast short-input PRF", section 2.
package struct SipHashKey: Sendable {
    private let low: UInt64
    private let high: UInt64

    package init(low: UInt64, high: UInt64) {
        self.low = low
        self.high = high
    }

    /// The hash of the word's eight bytes, in little-endian order.
    func hash(of word: UInt64) -> UInt64 {
        var state = State(
            v0: low ^ 0x736F_6D65_7073_6575, v1: high ^ 0x646F_7261_6E64_6F6D,
            v2: low ^ 0x6C79_6765_6E65_7261, v3: high ^ 0x7465_6462_7974_6573)

        // The last block has the message's length in its top byte.
        state.absorb(word)
        state.absorb(8 << 56)

        state.v2 ^= 0xff
        for _ in 0..<4 { state.mix() }
        return state.v0 ^ state.v1 ^ state.v2 ^ state.v3
    }

    /// The four words have the paper's names.
    private struct State {
        var v0: UInt64
        var v1: UInt64
        var v2: UInt64
        var v3: UInt64

        mutating func absorb(_ block: UInt64) {
            v3 ^= block
            mix()
            mix()
            v0 ^= block
        }

        /// One SipRound.
        mutating func mix() {
            v0 &+= v1
            v2 &+= v3
            v1 = Self.rotated(v1, by: 13) ^ v0
            v3 = Self.rotated(v3, by: 16) ^ v2
            v0 = Self.rotated(v0, by: 32)

            v2 &+= v1
            v0 &+= v3
            v1 = Self.rotated(v1, by: 17) ^ v2
            v3 = Self.rotated(v3, by: 21) ^ v0
            v2 = Self.rotated(v2, by: 32)
        }

        private static func rotated(_ word: UInt64, by count: UInt64) -> UInt64 {
            word &<< count | word &>> (64 - count)
        }
    }
}
