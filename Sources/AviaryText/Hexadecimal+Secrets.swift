package import AviaryWire

extension Hexadecimal {
    /// A cryptographically random string.
    package static func secret(byteCount: Int) -> String {
        var generator = SystemRandomNumberGenerator()
        let bytes = (0..<byteCount).map { _ in UInt8.random(in: 0...255, using: &generator) }
        return "\(encode(bytes))"
    }
}
