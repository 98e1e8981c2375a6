/// Derives keys from a password (RFC 7292, appendix B.2).
struct PKCS12Derivation {
    let salt: [UInt8]
    let rounds: Int
    let hash: HashFunction

    private var blockLength: Int { hash.blockLength }

    /// - Parameter purpose: 1 for a key, 2 for an initialization vector, 3 for the key of a MAC.
    func derive(_ count: Int, purpose: UInt8, _ password: String) -> [UInt8] {
        let secret = (Array(password.utf16) + [0]).flatMap { [UInt8($0 >> 8), UInt8($0 & 0xFF)] }
        var input = filled(salt) + filled(secret)
        var output: [UInt8] = []
        while output.count < count {
            var digest = filled([purpose]) + input
            for _ in 0..<rounds { digest = hash.hash(digest) }
            output += digest
            let addend = filled(digest)
            for start in stride(from: 0, to: input.count, by: blockLength) {
                var carry = 1
                for offset in addend.indices.reversed() {
                    carry += Int(input[start + offset]) + Int(addend[offset])
                    input[start + offset] = UInt8(carry & 0xFF)
                    carry >>= 8
                }
            }
        }
        return Array(output.prefix(count))
    }

    /// Repeats the bytes to fill a whole number of blocks.
    private func filled(_ bytes: [UInt8]) -> [UInt8] {
        let length = (bytes.count + blockLength - 1) / blockLength * blockLength
        return (0..<length).map { bytes[$0 % bytes.count] }
    }
}
