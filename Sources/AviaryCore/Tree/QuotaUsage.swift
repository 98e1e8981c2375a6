import AviaryWire

/// The nodes and bytes under a quota.
struct QuotaUsage: Hashable, Sendable {
    var count: Int64
    var bytes: Int64

    /// Passes the bytes of `QuotaText.usage` to `body`, without allocating.
    @inline(__always)
    func withText(_ body: (RawSpan) -> Void) {
        var text = BackwardText()
        text.prepend(bytes)
        text.prepend(",bytes=")
        text.prepend(count)
        text.prepend("count=")
        let (characters, start) = (text.characters, text.start)
        // Viewing the characters as bytes is safe, because an array of integers has no padding.
        body(unsafe characters.span.bytes.extracting(droppingFirst: start))
    }
}

/// A text buffer that is filled backwards, because a number's last digit is computed first.
private struct BackwardText {
    /// Enough for both labels, and two numbers of 20 characters.
    private(set) var characters = InlineArray<56, UInt8>(repeating: 0)
    private(set) var start = 56

    @inline(__always)
    mutating func prepend(_ number: Int64) {
        var rest = number.magnitude
        repeat {
            prepend(byte: UInt8(ascii: "0") + UInt8(truncatingIfNeeded: rest % 10))
            rest /= 10
        } while rest > 0
        if number < 0 { prepend(byte: UInt8(ascii: "-")) }
    }

    @inline(__always)
    mutating func prepend(_ label: StaticString) {
        for offset in (0..<label.utf8CodeUnitCount).reversed() {
            prepend(byte: unsafe label.utf8Start[offset])
        }
    }

    @inline(__always)
    private mutating func prepend(byte: UInt8) {
        start -= 1
        characters[start] = byte
    }
}
