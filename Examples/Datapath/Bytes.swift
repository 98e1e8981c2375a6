/// Big-endian fields and Internet checksums.
extension [UInt8] {
    package subscript(word offset: Int) -> Int {
        get { Int(self[offset]) << 8 | Int(self[offset + 1]) }
        set {
            self[offset] = UInt8(truncatingIfNeeded: newValue >> 8)
            self[offset + 1] = UInt8(truncatingIfNeeded: newValue)
        }
    }

    package func address(at offset: Int) -> String {
        "\(self[offset]).\(self[offset + 1]).\(self[offset + 2]).\(self[offset + 3])"
    }

    /// RFC 1071. It is 0 for a range that contains its correct checksum.
    package func checksum(of range: Range<Int>) -> Int {
        var sum = 0
        for index in range {
            sum += Int(self[index]) << ((index - range.lowerBound).isMultiple(of: 2) ? 8 : 0)
        }
        return Self.complement(of: sum)
    }

    package mutating func setChecksum(at offset: Int, of range: Range<Int>) {
        self[word: offset] = 0
        self[word: offset] = checksum(of: range)
    }

    /// Changes a word, and updates the checksums at these offsets incrementally (RFC 1624).
    package mutating func replaceWord(at offset: Int, with value: Int, updating checksums: [Int]) {
        let (old, new) = (self[word: offset], value & 0xffff)
        guard old != new else { return }
        for field in checksums {
            self[word: field] = Self.complement(
                of: (self[word: field] ^ 0xffff) + (old ^ 0xffff) + new)
        }
        self[word: offset] = new
    }

    private static func complement(of sum: Int) -> Int {
        var sum = sum
        while sum > 0xffff { sum = (sum & 0xffff) + (sum >> 16) }
        return sum ^ 0xffff
    }
}
