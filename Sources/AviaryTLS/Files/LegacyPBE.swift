import AviaryDigests
import CCertificates
import SwiftASN1

/// The ciphers with which Java 8 and OpenSSL 1 encrypt PKCS #12 files: triple DES and RC2 (RFC 7292).
struct LegacyPBE {
    private let salt: [UInt8]
    private let rounds: Int
    private let keyLength: Int

    private static let blockLength = 64
    private static let keyLengths: [ASN1ObjectIdentifier: Int] = [
        [1, 2, 840, 113_549, 1, 12, 1, 3]: 24, [1, 2, 840, 113_549, 1, 12, 1, 6]: 5,
    ]

    /// Parses the cipher's parameters. Returns nil for any other cipher.
    init?(_ algorithm: ASN1Node) {
        let parameters = algorithm.children.last?.children ?? []
        guard let cipher = algorithm.children.first?.objectIdentifier,
            let keyLength = Self.keyLengths[cipher], parameters.count == 2,
            let rounds = try? Int(derEncoded: parameters[1]),
            (1...PBES2.maximumRounds).contains(rounds)
        else { return nil }
        salt = parameters[0].octets
        self.rounds = rounds
        self.keyLength = keyLength
    }

    /// Returns the plaintext, or nil if the password is wrong or the bytes are corrupt.
    func decrypt(_ bytes: [UInt8], _ password: String) -> [UInt8]? {
        let key = derive(keyLength, purpose: 1, password)
        let vector = derive(8, purpose: 2, password)
        var plain = [UInt8](repeating: 0, count: bytes.count + 8)
        let count = unsafe aviary_legacy_decrypt(key, key.count, vector, bytes, bytes.count, &plain)
        return count < 0 ? nil : Array(plain.prefix(count))
    }

    /// Source: RFC 7292, appendix B.2, for SHA-1.
    private func derive(_ count: Int, purpose: UInt8, _ password: String) -> [UInt8] {
        let secret = (Array(password.utf16) + [0]).flatMap { [UInt8($0 >> 8), UInt8($0 & 0xFF)] }
        var input = Self.filled(salt) + Self.filled(secret)
        var output: [UInt8] = []
        while output.count < count {
            var digest = Self.filled([purpose]) + input
            for _ in 0..<rounds { digest = Digests.sha1(digest) }
            output += digest
            let addend = Self.filled(digest)
            for start in stride(from: 0, to: input.count, by: Self.blockLength) {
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
    private static func filled(_ bytes: [UInt8]) -> [UInt8] {
        let length = (bytes.count + blockLength - 1) / blockLength * blockLength
        return (0..<length).map { bytes[$0 % bytes.count] }
    }
}
