/// A seeded generator (xorshift64*) for values that must differ between servers but be reproducible
/// in tests. Not cryptographically secure.
package struct SeededRandom: RandomNumberGenerator, Sendable {
    private var state: UInt64

    package init(seed: UInt64) {
        state = seed &* 0x9E37_79B9_7F4A_7C15 | 1
    }

    package mutating func next() -> UInt64 {
        state ^= state << 13
        state ^= state >> 7
        state ^= state << 17
        return state &* 0x2545_F491_4F6C_DD1D
    }

    /// - Parameter limit: must be greater than 0.
    package mutating func below(_ limit: Int) -> Int { Int(next() >> 33) % limit }

    /// A random number from 0 up to, but excluding, 1.
    mutating func fraction() -> Double { Double(next() >> 11) * 0x1p-53 }
}
