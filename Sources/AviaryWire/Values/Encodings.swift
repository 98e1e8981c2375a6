/// Base64 as in RFC 4648, section 4, with padding.
package enum Base64 {
    private static let alphabet = [UInt8](
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/".utf8)

    package static func encode(_ bytes: [UInt8]) -> ByteString {
        var text = [UInt8](repeating: UInt8(ascii: "="), count: (bytes.count + 2) / 3 * 4)
        let alphabet = alphabet
        for group in 0..<text.count / 4 {
            let count = min(3, bytes.count - 3 * group)
            var word = 0
            for index in 0..<count { word |= Int(bytes[3 * group + index]) << (16 - 8 * index) }
            for index in 0...count {
                text[4 * group + index] = alphabet[word >> (18 - 6 * index) & 63]
            }
        }
        return ByteString(text)
    }

    /// Decodes the text; nil if it is not valid, padded base64.
    package static func decode(_ text: String) -> [UInt8]? {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(text.utf8.count / 4 * 3)
        var word: UInt32 = 0
        var digitCount = 0
        var paddingCount = 0
        for byte in text.utf8 {
            if byte == UInt8(ascii: "=") {
                paddingCount += 1
                digitCount += 1
                word <<= 6
            } else {
                guard paddingCount == 0, let digit = digit(byte) else { return nil }
                word = word << 6 | UInt32(digit)
                digitCount += 1
            }
            if digitCount % 4 == 0 {
                if paddingCount > 2 { return nil }
                let group = [UInt8(word >> 16 & 0xff), UInt8(word >> 8 & 0xff), UInt8(word & 0xff)]
                bytes += group.dropLast(paddingCount)
                word = 0
            }
        }
        return digitCount % 4 == 0 && paddingCount <= 2 ? bytes : nil
    }

    private static func digit(_ byte: UInt8) -> UInt8? {
        switch byte {
        case UInt8(ascii: "A")...UInt8(ascii: "Z"): byte - UInt8(ascii: "A")
        case UInt8(ascii: "a")...UInt8(ascii: "z"): byte - UInt8(ascii: "a") + 26
        case UInt8(ascii: "0")...UInt8(ascii: "9"): byte - UInt8(ascii: "0") + 52
        case UInt8(ascii: "+"): 62
        case UInt8(ascii: "/"): 63
        default: nil
        }
    }
}

package enum Hexadecimal {
    private static let digits = [UInt8]("0123456789abcdef".utf8)

    /// Two digits per byte.
    package static func encode(_ bytes: some Sequence<UInt8>) -> ByteString {
        ByteString(bytes.flatMap { [digits[Int($0 >> 4)], digits[Int($0 & 15)]] })
    }

    /// Appends the last `digitCount` digits of a number.
    package static func append(_ value: UInt64, digitCount: Int, to text: inout [UInt8]) {
        let digits = digits
        for place in (0..<digitCount).reversed() {
            text.append(digits[Int(value >> UInt64(4 * place) & 15)])
        }
    }
}
