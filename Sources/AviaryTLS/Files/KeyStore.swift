import NIOSSL

#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// The private keys in a file, in any format that ZooKeeper servers and clients accept.
struct KeyStore: Sendable {
    let entries: [KeyEntry]
    /// Notices about the file, for the operator.
    private(set) var notices: [String] = []
    private let path: String

    init(_ file: StoreFile) throws(TLSFileError) {
        path = file.path
        let secret = try file.secret()
        let bytes = try file.bytesWithKey()
        switch StoreFormat(bytes) {
        case .pem:
            entries = try Self.pem(bytes, secret, path + (file.keyPath.map { " with \($0)" } ?? ""))
        case .java: entries = try Self.java(bytes, secret ?? "", file)
        case .pkcs12: (entries, notices) = try Self.pkcs12(bytes, secret ?? "", file)
        case .certificates: entries = []
        case .other(let problem): throw TLSFileError(path, problem(path))
        }
        if entries.isEmpty {
            throw TLSFileError(
                path,
                "has no private key; a key store needs one, with its certificate. A key in a PEM file of "
                    + "its own is named by keyStore.keyLocation, or by --key")
        }
    }

    /// The key to present: the first key whose certificate is currently valid for the role, or else
    /// the first key in the file.
    func entry(for role: TLSRole) -> KeyEntry {
        let now = Date()
        let good = entries.first { entry in
            entry.certificate.problem(at: now) == nil && entry.certificate.allows(role)
        }
        return good ?? entries[0]
    }

    private static func pem(
        _ bytes: [UInt8], _ secret: String?, _ path: String
    ) throws(TLSFileError) -> [KeyEntry] {
        let blocks = PEMBlock.all(in: bytes)
        let certificates = try certificates(of: blocks, path)
        let keys = blocks.filter(\.isPrivateKey)
        if certificates.isEmpty && !keys.isEmpty {
            throw TLSFileError(
                path,
                "has a private key and no certificate; put both into it, as in: "
                    + "cat certificate.pem key.pem > both.pem")
        }
        var entries: [KeyEntry] = []
        for block in keys {
            let key = try block.privateKey(secret, path)
            entries.append(
                try entry(key, certificates, path, apacheNote: block.apacheNote(secret, path)))
        }
        return entries
    }

    private static func java(
        _ bytes: [UInt8], _ secret: String, _ store: StoreFile
    ) throws(TLSFileError) -> [KeyEntry] {
        let path = store.path
        do throws(JavaKeyStore.Failure) {
            let store = try JavaKeyStore(bytes, password: secret)
            var entries: [KeyEntry] = []
            for protected in store.keys {
                let bytes = try protected.open()
                guard let key = try? NIOSSLPrivateKey(bytes: bytes, format: .der) else {
                    throw .damaged
                }
                do throws(TLSFileError) {
                    let certificates = try certificates(protected.certificates, path)
                    entries.append(try entry(key, certificates, path))
                } catch {
                    throw .damaged
                }
            }
            return entries
        } catch {
            throw TLSFileError(path, error.problem(in: store))
        }
    }

    private static func pkcs12(
        _ bytes: [UInt8], _ secret: String, _ store: StoreFile
    ) throws(TLSFileError) -> ([KeyEntry], notices: [String]) {
        let path = store.path
        do throws(PKCS12File.Failure) {
            let file = try PKCS12File(bytes, password: secret)
            let keys = try file.keys()
            let certificates = try file.certificates().map(\.certificate)
            do throws(TLSFileError) {
                let entries = try keys.map { (key) throws(TLSFileError) in
                    try entry(key, certificates, path)
                }
                return (entries, file.notices(path))
            } catch {
                throw .damaged
            }
        } catch {
            throw TLSFileError(path, error.problem(in: store))
        }
    }

    private static func entry(
        _ key: NIOSSLPrivateKey, _ certificates: [TLSCertificate], _ path: String,
        apacheNote: String? = nil
    ) throws(TLSFileError) -> KeyEntry {
        guard var entry = KeyEntry(key, among: certificates) else {
            throw TLSFileError(
                path,
                "has a private key that is not the one of its certificate; were they made at "
                    + "different times?")
        }
        entry.apacheNote = apacheNote
        return entry
    }
}

extension PEMBlock {
    fileprivate func privateKey(
        _ secret: String?, _ path: String
    ) throws(TLSFileError) -> NIOSSLPrivateKey {
        if isEncrypted && secret == nil {
            throw TLSFileError(path, "has a private key that is encrypted: set its password")
        }

        do throws(NIOSSLPrivateKey.ReadFailure) {
            return try NIOSSLPrivateKey.read(pem: text, password: secret ?? "")
        } catch {
            let problem =
                switch error {
                case .unknownCipher:
                    "has a private key with an unsupported cipher or key derivation; convert it with "
                        + "openssl pkcs8 -topk8 -v2 aes-256-cbc -v2prf hmacWithSHA256"
                case .unreadable where isEncrypted:
                    "has a private key with another password, or a damaged one"
                case .unreadable:
                    "has a private key that cannot be read; is it whole, and RSA, Ed25519, P-256, P-384 or P-521?"
                }
            throw TLSFileError(path, problem)
        }
    }

    /// Source: PemReader, ZooKeeper 3.9.5, on Java 17.
    fileprivate func apacheNote(_ secret: String?, _ path: String) -> String? {
        if !isPKCS8 {
            return "Apache could not read \(path): its key is not in PKCS #8; convert it with "
                + "openssl pkcs8 -topk8"
        }
        if !isEncrypted && secret?.isEmpty == false {
            return "Apache could not read \(path): a password is set, and its key has none"
        }
        return nil
    }
}

/// Parses all certificates in the PEM blocks, including those in PKCS #7 bundles.
package func certificates(of blocks: [PEMBlock], _ path: String) throws(TLSFileError)
    -> [TLSCertificate]
{
    let encoded = blocks.filter { $0.isCertificate || $0.label == "PKCS7" }.map(\.der)
    return try certificates(encoded.flatMap { PKCS7.certificates(in: $0) ?? [$0] }, path)
}

func certificates(_ encoded: [[UInt8]], _ path: String) throws(TLSFileError) -> [TLSCertificate] {
    let certificates = encoded.compactMap(TLSCertificate.init)
    guard certificates.count == encoded.count else {
        throw TLSFileError(path, "has a certificate that cannot be read; is it whole?")
    }
    return certificates
}
