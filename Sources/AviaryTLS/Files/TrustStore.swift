import AviaryWire
import CCertificates

/// The trusted certificates: CAs, and pinned peer certificates.
struct TrustStore: Sendable {
    /// The certificates, sorted by expiry, latest first.
    let certificates: [TLSCertificate]
    /// Notices about the file, for the operator.
    let notices: [String]
    let path: String
    private let bySubject: [UInt32: [TLSCertificate]]

    static let none = TrustStore([], "")

    /// The operating system's CAs.
    static let system: TrustStore = {
        let bundles = [
            "/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt",
            "/etc/ssl/ca-bundle.pem", "/etc/ssl/cert.pem",
        ]
        for path in bundles {
            guard let bytes = try? FileBytes.read(path) else { continue }
            return TrustStore(
                PEMBlock.all(in: bytes).compactMap { TLSCertificate(der: $0.der) }, path)
        }
        return none
    }()

    private init(_ certificates: [TLSCertificate], _ path: String, notices: [String] = []) {
        self.certificates = certificates.uniqued().sorted {
            $0.fields.not_after > $1.fields.not_after
        }
        self.path = path
        self.notices = notices
        bySubject = Dictionary(grouping: self.certificates) { $0.fields.subject_hash }
    }

    init(_ file: StoreFile) throws(TLSFileError) {
        let path = file.path
        let secret = try file.secret()
        let bytes = try file.bytes()
        switch StoreFormat(bytes) {
        case .pem: self.init(try AviaryTLS.certificates(of: PEMBlock.all(in: bytes), path), path)
        case .certificates(let encoded): self.init(try AviaryTLS.certificates(encoded, path), path)
        case .java: self = try Self.java(bytes, secret == "" ? nil : secret, file)
        case .pkcs12: self = try Self.pkcs12(bytes, secret ?? "", file)
        case .other(let problem): throw TLSFileError(path, problem(path))
        }
        guard certificates.isEmpty else { return }
        if case .pem = StoreFormat(bytes) {
            throw TLSFileError(
                path, "has no certificate; it needs a block that starts with BEGIN CERTIFICATE")
        }
        throw TLSFileError(
            path,
            "has no certificate that is trusted; add one with: keytool "
                + "-importcert -keystore \(path) -file ca.pem -alias ca")
    }

    /// Whether this exact certificate is in the store.
    func contains(_ certificate: TLSCertificate) -> Bool {
        bySubject[certificate.fields.subject_hash]?.contains(certificate) ?? false
    }

    /// The possible issuers of a certificate, matched by name and key identifier.
    func issuers(of certificate: TLSCertificate) -> [TLSCertificate] {
        bySubject[certificate.fields.issuer_hash]?.filter(certificate.names) ?? []
    }

    /// Explains that the issuer of `last` is not trusted, continuing a sentence about the
    /// certificate.
    func lacking(issuerOf last: TLSCertificate) -> String {
        if certificates.isEmpty { return "cannot be verified: trustStore.location is not set" }
        if bySubject[last.fields.issuer_hash] != nil {
            return "was issued by \(last.shownIssuer) with another key than the one in \(path)"
        }
        let known = certificates.prefix(3).map(\.shownName).joined(separator: "; ")
        let more = certificates.count > 3 ? " and \(certificates.count - 3) more" : ""
        return "was issued by \(last.shownIssuer), which is not in \(path) (it has \(known)\(more))"
    }

    private static func java(
        _ bytes: [UInt8], _ secret: String?, _ store: StoreFile
    ) throws(TLSFileError) -> TrustStore {
        let path = store.path
        do throws(JavaKeyStore.Failure) {
            let trusted = try JavaKeyStore(bytes, password: secret).trusted
            // Skip unreadable certificates, so that they do not lock out peers that the other
            // certificates vouch for.
            let found = trusted.compactMap(TLSCertificate.init)
            let notice =
                "\(path): \(trusted.count - found.count) certificates cannot be read, and are ignored"
            return TrustStore(found, path, notices: found.count < trusted.count ? [notice] : [])
        } catch {
            throw TLSFileError(path, error.problem(in: store))
        }
    }

    private static func pkcs12(
        _ bytes: [UInt8], _ secret: String, _ store: StoreFile
    ) throws(TLSFileError) -> TrustStore {
        let path = store.path
        do throws(PKCS12File.Failure) {
            let file = try PKCS12File(bytes, password: secret)
            let found = try file.certificates()
            let marked = found.filter(\.isMarked)
            // Certificates in a private key's chain are not implicitly trusted.
            if !marked.isEmpty || file.hasKeys {
                return TrustStore(marked.map(\.certificate), path, notices: file.notices(path))
            }
            let notice =
                "\(path) marks no certificate as trusted; all \(found.count) are taken. Apache would "
                + "refuse: make it with keytool -importcert"
            return TrustStore(
                found.map(\.certificate), path, notices: [notice] + file.notices(path))
        } catch {
            throw TLSFileError(path, error.problem(in: store))
        }
    }
}
