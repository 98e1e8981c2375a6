import NIOSSL
import SwiftASN1

extension NIOSSLPrivateKey {
    enum DecryptionFailure: Error {
        /// A wrong password and a damaged key look alike.
        case unreadable
        case legacyCipherNeedsASCII
    }

    /// Reads on from the name of the file.
    static let legacyCipherProblem =
        "has a private key in a legacy cipher, and the password is not ASCII; encrypt the key with "
        + "an ASCII password, or with AES in PKCS #8 or PKCS #12"

    /// Reads a key in PEM, encrypted or not.
    ///
    /// This is the only caller of NIOSSL's passphrase callback, which traps on a byte outside ASCII.
    static func read(
        pem: String, isEncrypted: Bool, password: String
    ) throws(DecryptionFailure) -> NIOSSLPrivateKey {
        let secret = isEncrypted ? Array(password.utf8) : []
        guard secret.allSatisfy({ $0 < 0x80 }) else { return try decrypt(pem: pem, password) }
        do {
            return try NIOSSLPrivateKey(bytes: Array(pem.utf8), format: .pem) { $0(secret) }
        } catch {
            throw .unreadable
        }
    }

    private static func decrypt(
        pem: String, _ password: String
    ) throws(DecryptionFailure) -> NIOSSLPrivateKey {
        guard let parts = try? BER.parse(PEMDocument(pemString: pem).derBytes).children,
            parts.count == 2, let cipher = PBES2(parts[0])
        else { throw .legacyCipherNeedsASCII }
        guard let plaintext = cipher.decrypt(parts[1].octets, password),
            let key = try? NIOSSLPrivateKey(bytes: plaintext, format: .der)
        else { throw .unreadable }
        return key
    }
}
