import AviaryDigests
import CCertificates
import SwiftASN1

/// The ciphers with which Java 8 and OpenSSL 1 encrypt PKCS #12 files: triple DES and RC2 (RFC 7292).
struct LegacyPBE {
    private let derivation: PKCS12Derivation
    private let keyLength: Int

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
        derivation = PKCS12Derivation(
            salt: parameters[0].octets, rounds: rounds, blockLength: 64, hash: Digests.sha1)
        self.keyLength = keyLength
    }

    /// Returns the plaintext, or nil if the password is wrong or the bytes are corrupt.
    func decrypt(_ bytes: [UInt8], _ password: String) -> [UInt8]? {
        let key = derivation.derive(keyLength, purpose: 1, password)
        let vector = derivation.derive(8, purpose: 2, password)
        var plain = [UInt8](repeating: 0, count: bytes.count + 8)
        let count = unsafe aviary_legacy_decrypt(key, key.count, vector, bytes, bytes.count, &plain)
        return count < 0 ? nil : Array(plain.prefix(count))
    }
}
