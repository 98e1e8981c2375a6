import SwiftASN1

/// The ciphers with which Java 8 and OpenSSL 1 encrypt PKCS #12 files: triple DES and RC2 (RFC 7292).
struct LegacyPBE {
    private let derivation: PKCS12Derivation
    private let cipher: BlockCipher

    private static let ciphers: [ASN1ObjectIdentifier: BlockCipher] = [
        [1, 2, 840, 113_549, 1, 12, 1, 3]: .tripleDES,
        [1, 2, 840, 113_549, 1, 12, 1, 6]: .rc2With40Bits,
    ]

    /// Parses the cipher's parameters. Returns nil for any other cipher.
    init?(_ algorithm: ASN1Node) {
        let parameters = algorithm.children.last?.children ?? []
        guard let identifier = algorithm.children.first?.objectIdentifier,
            let cipher = Self.ciphers[identifier], parameters.count == 2,
            let rounds = try? Int(derEncoded: parameters[1]),
            (1...PBES2.maximumRounds).contains(rounds)
        else { return nil }
        derivation = PKCS12Derivation(salt: parameters[0].octets, rounds: rounds, hash: .sha1)
        self.cipher = cipher
    }

    /// Returns the plaintext, or nil if the password is wrong or the bytes are corrupt.
    func decrypt(_ bytes: [UInt8], _ password: String) -> [UInt8]? {
        let key = derivation.derive(cipher.keyLength, purpose: 1, password)
        let vector = derivation.derive(cipher.blockLength, purpose: 2, password)
        return cipher.decrypt(bytes, key: key, initializationVector: vector)
    }
}
