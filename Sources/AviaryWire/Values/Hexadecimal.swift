package enum Hexadecimal {
    private static let digits = [UInt8]("0123456789abcdef".utf8)

    /// Two digits per byte.
    package static func encode(_ bytes: some Sequence<UInt8>) -> ByteString {
        ByteString(bytes.flatMap { [digits[Int($0 >> 4)], digits[Int($0 & 15)]] })
    }

    /// As OpenSSL prints a serial number: `0a:ff`.
    package static func withColons(_ bytes: some Sequence<UInt8>) -> String {
        bytes.map { encode([$0]).description }.joined(separator: ":")
    }

    /// Appends the last `digitCount` digits of a number.
    package static func append(_ value: UInt64, digitCount: Int, to text: inout [UInt8]) {
        let digits = digits
        for place in (0..<digitCount).reversed() {
            text.append(digits[Int(value >> UInt64(4 * place) & 15)])
        }
    }
}
