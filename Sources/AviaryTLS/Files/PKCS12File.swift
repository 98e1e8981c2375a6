import NIOSSL
import SwiftASN1

/// A PKCS #12 key store (RFC 7292).
struct PKCS12File {
    enum Failure: Error {
        /// Wrong password or corrupt file; the two are indistinguishable.
        case mismatch
        case damaged
        case unknownCipher
    }

    struct TrustedCertificate {
        let certificate: TLSCertificate
        /// Whether the certificate has Java's trusted-certificate attribute.
        let isMarked: Bool
    }

    private let safes: [ASN1Node]
    private let mac: PKCS12MAC?
    private let password: String

    static func begins(_ bytes: [UInt8]) -> Bool {
        guard let parts = try? BER.parse(bytes).children, let version = parts.first else {
            return false
        }
        return version.identifier == .integer && Array(version.value) == [3]
    }

    init(_ bytes: [UInt8], password: String) throws(Failure) {
        self.password = password
        do {
            let parts = try BER.parse(bytes).children
            guard parts.count >= 2, let content = Self.content(of: parts[1], type: .data) else {
                throw Failure.damaged
            }
            safes = try BER.parse(content.octets).children
            mac = parts.dropFirst(2).first.map { PKCS12MAC($0, of: content.octets) }
        } catch {
            throw .damaged
        }
    }

    /// A warning if the file fails its integrity check. Without a password there is no check, as in Java.
    ///
    /// Deviation: Java refuses such a file. Aviary goes on, so that a server that uses one can be upgraded.
    func notices(_ path: String) -> [String] {
        guard !password.isEmpty, mac?.matches(password: password) == false else { return [] }
        return [
            "\(path) has a wrong MAC: its password is wrong, or the file was changed. Apache would "
                + "refuse it; check the password, or export the file again"
        ]
    }

    // MARK: Keys

    /// Whether the file has a private key. Needs no password, because keys are encrypted
    /// individually and their bags are visible.
    var hasKeys: Bool { !keyBags.isEmpty }

    private var keyBags: [ASN1Node] {
        safes.flatMap { safe -> [ASN1Node] in
            guard let content = Self.content(of: safe, type: .data),
                let bags = try? BER.parse(content.octets).children
            else { return [] }
            return bags.filter {
                [.keyBag, .encryptedKeyBag].contains($0.children.first?.objectIdentifier)
            }
        }
    }

    /// Decrypts the keys. Each is first wrapped in PEM, because BoringSSL's PEM reader supports all
    /// the common ciphers.
    func keys() throws(Failure) -> [NIOSSLPrivateKey] {
        var keys: [NIOSSLPrivateKey] = []
        for bag in keyBags {
            guard let value = bag.children.dropFirst().first?.children.first else { throw .damaged }
            let isPlain = bag.children.first?.objectIdentifier == .keyBag
            let document = PEMDocument(
                type: isPlain ? "PRIVATE KEY" : "ENCRYPTED PRIVATE KEY",
                derBytes: Array(value.encodedBytes))
            do throws(NIOSSLPrivateKey.ReadFailure) {
                keys.append(try NIOSSLPrivateKey.read(pem: document.pemString, password: password))
            } catch {
                throw error == .unknownCipher ? .unknownCipher : .mismatch
            }
        }
        return keys
    }

    // MARK: Certificates

    func certificates() throws(Failure) -> [TrustedCertificate] {
        var found: [TrustedCertificate] = []
        for safe in safes {
            if let content = Self.content(of: safe, type: .data) {
                found += try Self.certificates(in: content.octets)
            } else if let parts = EncryptedSafe(safe) {
                guard
                    let decrypt = PBES2(parts.algorithm)?.decrypt
                        ?? LegacyPBE(parts.algorithm)?.decrypt
                else { throw .unknownCipher }
                guard let plain = decrypt(parts.octets, password) else { throw .mismatch }
                found += try Self.certificates(in: plain)
            }
        }
        return found
    }

    private static func certificates(
        in safe: [UInt8]
    ) throws(Failure) -> [TrustedCertificate] {
        do {
            return try BER.parse(safe).children.compactMap { bag in
                let parts = bag.children
                guard parts.count >= 2, parts[0].objectIdentifier == .certificateBag,
                    let value = parts[1].children.first?.children.last?.children.first
                else { return nil }
                guard let certificate = TLSCertificate(der: value.octets) else {
                    throw Failure.damaged
                }
                let attributes = parts.dropFirst(2).flatMap(\.children)
                let isMarked = attributes.contains {
                    $0.children.first?.objectIdentifier == .trustedKeyUsage
                }
                return TrustedCertificate(certificate: certificate, isMarked: isMarked)
            }
        } catch {
            throw .mismatch
        }
    }

    /// ContentInfo's content, if it is of this type.
    private static func content(of info: ASN1Node, type: ASN1ObjectIdentifier) -> ASN1Node? {
        let parts = info.children
        guard parts.count == 2, parts[0].objectIdentifier == type else { return nil }
        return parts[1].children.first
    }
}

/// An EncryptedData section of a PKCS #12 file, whose bags are encrypted together.
private struct EncryptedSafe {
    let algorithm: ASN1Node
    let octets: [UInt8]

    init?(_ info: ASN1Node) {
        let parts = info.children
        guard parts.count == 2, parts[0].objectIdentifier == .encryptedData,
            let content = parts[1].children.first?.children.last?.children, content.count == 3
        else { return nil }
        algorithm = content[1]
        octets = content[2].octets
    }
}

extension ASN1ObjectIdentifier {
    static let data: Self = [1, 2, 840, 113_549, 1, 7, 1]
    static let encryptedData: Self = [1, 2, 840, 113_549, 1, 7, 6]
    static let keyBag: Self = [1, 2, 840, 113_549, 1, 12, 10, 1, 1]
    static let encryptedKeyBag: Self = [1, 2, 840, 113_549, 1, 12, 10, 1, 2]
    static let certificateBag: Self = [1, 2, 840, 113_549, 1, 12, 10, 1, 3]
    static let signedData: Self = [1, 2, 840, 113_549, 1, 7, 2]
    /// The attribute with which Java's `keytool` marks trusted certificates.
    static let trustedKeyUsage: Self = [2, 16, 840, 1, 113_894, 746_875, 1, 1]
}
