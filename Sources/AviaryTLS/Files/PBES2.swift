import SwiftASN1

/// Modern password-based encryption: PBKDF2 and AES (RFC 8018).
struct PBES2 {
    private let salt: [UInt8]
    private let rounds: Int
    private let hash: HashFunction
    private let cipher: BlockCipher
    private let initialVector: [UInt8]

    /// The maximum iteration count. `keytool` uses 10,000 iterations and openssl 2,048; the
    /// strictest recommendation is 1,300,000.
    static let maximumRounds = 2_000_000

    /// Parses the algorithm's parameters. Returns nil for any other algorithm.
    init?(_ algorithm: ASN1Node) {
        let parts = algorithm.children
        guard parts.count == 2, parts[0].objectIdentifier == .pbes2, parts[1].children.count == 2
        else { return nil }
        let derivation = parts[1].children[0].children
        let scheme = parts[1].children[1].children
        guard derivation.count == 2, derivation[0].objectIdentifier == .pbkdf2, scheme.count == 2,
            let identifier = scheme[0].objectIdentifier, let cipher = Self.ciphers[identifier]
        else { return nil }
        let parameters = derivation[1].children
        guard parameters.count >= 2, let rounds = try? Int(derEncoded: parameters[1]),
            (1...Self.maximumRounds).contains(rounds)
        else { return nil }
        let function = parameters.last?.children.first?.objectIdentifier ?? .hmacSHA1
        guard let hash = Self.hashes[function] else { return nil }
        salt = parameters[0].octets
        self.rounds = rounds
        self.hash = hash
        self.cipher = cipher
        initialVector = scheme[1].octets
    }

    /// Returns the plaintext, or nil if the password is wrong or the bytes are corrupt.
    func decrypt(_ bytes: [UInt8], _ password: String) -> [UInt8]? {
        let key = hash.pbkdf2(
            count: cipher.keyLength, password: Array(password.utf8), salt: salt, rounds: rounds)
        return cipher.decrypt(bytes, key: key, initializationVector: initialVector)
    }

    private static let ciphers: [ASN1ObjectIdentifier: BlockCipher] = [
        [2, 16, 840, 1, 101, 3, 4, 1, 2]: .aes128, [2, 16, 840, 1, 101, 3, 4, 1, 22]: .aes192,
        [2, 16, 840, 1, 101, 3, 4, 1, 42]: .aes256,
    ]

    private static let hashes: [ASN1ObjectIdentifier: HashFunction] = [
        .hmacSHA1: .sha1, [1, 2, 840, 113_549, 2, 9]: .sha256,
        [1, 2, 840, 113_549, 2, 10]: .sha384, [1, 2, 840, 113_549, 2, 11]: .sha512,
    ]
}

extension ASN1ObjectIdentifier {
    fileprivate static let pbes2: Self = [1, 2, 840, 113_549, 1, 5, 13]
    fileprivate static let pbkdf2: Self = [1, 2, 840, 113_549, 1, 5, 12]
    fileprivate static let hmacSHA1: Self = [1, 2, 840, 113_549, 2, 7]
}
