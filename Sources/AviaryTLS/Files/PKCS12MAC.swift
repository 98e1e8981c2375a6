import SwiftASN1

/// The integrity check of a PKCS #12 file (RFC 7292, section 4).
struct PKCS12MAC {
    private let algorithm: ASN1ObjectIdentifier?
    private let code: [UInt8]
    private let salt: [UInt8]
    private let rounds: Int?
    private let content: [UInt8]

    init(_ macData: ASN1Node, of content: [UInt8]) {
        let parts = macData.children
        let digest = parts.first?.children ?? []
        algorithm = digest.first?.children.first?.objectIdentifier
        code = digest.last?.octets ?? []
        salt = parts.dropFirst().first?.octets ?? []
        rounds = parts.count > 2 ? try? Int(derEncoded: parts[2]) : 1
        self.content = content
    }

    /// Nil if the algorithm is not supported.
    func matches(password: String) -> Bool? {
        guard let algorithm else { return false }
        guard let hash = Self.hashes[algorithm] else { return nil }
        guard let rounds, (1...PBES2.maximumRounds).contains(rounds) else { return false }

        let derivation = PKCS12Derivation(salt: salt, rounds: rounds, hash: hash)
        let key = derivation.derive(hash.length, purpose: 3, password)
        return hash.hmac(of: content, key: key) == code
    }

    private static let hashes: [ASN1ObjectIdentifier: HashFunction] = [
        [1, 3, 14, 3, 2, 26]: .sha1, [2, 16, 840, 1, 101, 3, 4, 2, 1]: .sha256,
        [2, 16, 840, 1, 101, 3, 4, 2, 2]: .sha384, [2, 16, 840, 1, 101, 3, 4, 2, 3]: .sha512,
    ]
}
