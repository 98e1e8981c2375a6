import CCertificates
import NIOSSL

/// A private key and its certificate chain, leaf first.
struct KeyEntry: Sendable {
    let chain: [TLSCertificate]
    let key: NIOSSLPrivateKey
    /// Why Apache ZooKeeper could not read this key, and the fix; nil if it could.
    var apacheNote: String?

    var certificate: TLSCertificate { chain[0] }

    /// Builds the key's chain from the certificates. Returns nil if no certificate matches the key.
    init?(_ key: NIOSSLPrivateKey, among certificates: [TLSCertificate]) {
        guard let own = certificates.first(where: key.fits) else { return nil }
        var chain = [own]
        // Include every matching issuer: a CA may have been cross-signed or renewed, and different
        // peers may need different certificates of that CA.
        while let issuer = certificates.first(where: { other in
            !chain.contains(other) && chain.contains { $0.names(issuer: other) }
                && other.problemAsIssuer(isTrusted: true) == nil
        }) {
            chain.append(issuer)
        }
        self.chain = chain
        self.key = key
    }
}

extension NIOSSLPrivateKey {
    enum ReadFailure: Error {
        /// The password is wrong, or the key is corrupt.
        case unreadable
        case unknownCipher
    }

    /// Parses a PEM key. NIOSSL's reader is not used, because it traps on a non-ASCII password.
    static func read(pem: String, password: String) throws(ReadFailure) -> NIOSSLPrivateKey {
        var der = [UInt8](repeating: 0, count: pem.utf8.count + 1024)
        var isUnsupported = false
        let count = unsafe aviary_decode_key(pem, password, &der, der.count, &isUnsupported)
        guard count > 0,
            let key = try? NIOSSLPrivateKey(bytes: Array(der.prefix(count)), format: .der)
        else { throw isUnsupported ? .unknownCipher : .unreadable }
        return key
    }

    /// Whether the certificate matches this key. Tested by building an `NIOSSLContext`, which fails
    /// on a mismatch.
    fileprivate func fits(_ certificate: TLSCertificate) -> Bool {
        guard let certificate = try? NIOSSLCertificate(certificate) else { return false }
        let both = TLSConfiguration.makeServerConfiguration(
            certificateChain: [.certificate(certificate)], privateKey: .privateKey(self))
        return (try? NIOSSLContext(configuration: both)) != nil
    }
}

extension NIOSSLCertificate {
    convenience init(_ certificate: TLSCertificate) throws {
        try self.init(bytes: certificate.der, format: .der)
    }

    var parsed: TLSCertificate? { (try? toDERBytes()).flatMap(TLSCertificate.init) }
}
