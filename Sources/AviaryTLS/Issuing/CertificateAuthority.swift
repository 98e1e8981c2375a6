import Crypto
import SwiftASN1
import X509

#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// Whose certificate is to be made, and what for.
package struct CertificateRequest: Sendable, Hashable {
    /// The common name.
    package var name: String
    /// The hosts and addresses that the certificate is for; none for a client.
    package var hosts: [String]
    package var roles: [TLSRole]

    package init(_ name: String, hosts: [String] = [], roles: [TLSRole]) {
        self.name = name
        self.hosts = hosts
        self.roles = roles
    }
}

/// Issues certificates for one ensemble, with keys on the curve P-256, which every client knows.
package struct CertificateAuthority: Sendable {
    let certificate: Certificate
    let key: Certificate.PrivateKey

    private static let day: TimeInterval = 86_400
    /// In days; 20 years.
    private static let ownDays = 7300.0
    /// In days; Apple's systems refuse longer ones.
    private static let longestDays = 825.0
    /// Clocks of other machines may be behind.
    static let leeway: TimeInterval = 3600

    /// A new authority that vouches for itself.
    package init(_ name: String, organization: String) throws {
        key = Certificate.PrivateKey(P256.Signing.PrivateKey())
        let subject = try DistinguishedName {
            OrganizationName(organization)
            CommonName(name)
        }
        let identifier = SubjectKeyIdentifier(hash: key.publicKey)
        let start = Date().addingTimeInterval(-Self.leeway)
        certificate = try Certificate(
            version: .v3, serialNumber: Certificate.SerialNumber(), publicKey: key.publicKey,
            notValidBefore: start,
            notValidAfter: start.addingTimeInterval(Self.ownDays * Self.day), issuer: subject,
            subject: subject,
            extensions: Certificate.Extensions {
                Critical(BasicConstraints.isCertificateAuthority(maxPathLength: 0))
                Critical(KeyUsage(keyCertSign: true, cRLSign: true))
                identifier
            }, issuerPrivateKey: key)
    }

    /// An authority that was made before.
    package init(certificateFile: String, keyFile: String) throws(TLSFileError) {
        let blocks = PEMBlock.all(in: try FileBytes.read(certificateFile))
        guard let found = try certificates(of: blocks, certificateFile).first else {
            throw TLSFileError(certificateFile, "has no certificate")
        }
        let keys = PEMBlock.all(in: try FileBytes.read(keyFile)).filter(\.isPrivateKey)
        do {
            certificate = try Certificate(derEncoded: found.der)
        } catch {
            throw TLSFileError(certificateFile, "has a certificate that cannot be read")
        }
        guard let block = keys.first, let key = try? Certificate.PrivateKey(pemEncoded: block.text)
        else { throw TLSFileError(keyFile, "has no private key that can be read") }
        guard key.publicKey == certificate.publicKey else {
            throw TLSFileError(keyFile, "is not the key of \(certificateFile)")
        }
        self.key = key
    }

    /// What others are given, so that they trust the certificates made here.
    package var certificateText: String {
        get throws { try certificate.serializeAsPEM().pemString + "\n" }
    }

    /// Whoever has it can make certificates that are trusted.
    package var keyText: String { get throws { try key.serializeAsPEM().pemString + "\n" } }

    /// The name that the certificates made here have in common.
    package var organization: String {
        let names = certificate.subject.flatMap { $0 }
        return names.first { $0.type == .RDNAttributeType.organizationName }.map { "\($0.value)" }
            ?? ""
    }

    /// The subject, as it stands in messages.
    package var name: String { "\(certificate.subject)" }

    package func hasIssued(_ issued: IssuedCertificate) -> Bool {
        let other = issued.certificate
        return other.issuer == certificate.subject
            && certificate.publicKey.isValidSignature(other.signature, for: other)
    }

    /// Makes a key and a certificate for it.
    ///
    /// - Returns: both, as one PEM file.
    package func issue(_ request: CertificateRequest) throws -> String {
        let subject = try DistinguishedName {
            OrganizationName(organization)
            CommonName(request.name)
        }
        let hosts = request.hosts.map { host in
            IPText.bytes(of: host).map { .ipAddress(ASN1OctetString(contentBytes: $0[...])) }
                ?? GeneralName.dnsName(host)
        }
        return try issue(
            subject, hosts,
            try ExtendedKeyUsage(request.roles.map { $0 == .client ? .clientAuth : .serverAuth }))
    }

    /// Makes a key, and a certificate with the subject, hosts and purposes of another. Whether the other one
    /// deserves it is for the caller to check.
    ///
    /// - Returns: both, as one PEM file.
    package func renewal(of issued: IssuedCertificate) throws -> String {
        let old = issued.certificate
        let hosts = try old.extensions.subjectAlternativeNames.map { Array($0) } ?? []
        return try issue(old.subject, hosts, try old.extensions.extendedKeyUsage)
    }

    private func issue(
        _ subject: DistinguishedName, _ hosts: [GeneralName], _ usage: ExtendedKeyUsage?
    ) throws -> String {
        let own = Certificate.PrivateKey(P256.Signing.PrivateKey())
        let issuer = SubjectKeyIdentifier(hash: key.publicKey)
        let start = Date().addingTimeInterval(-Self.leeway)
        let end = start.addingTimeInterval(Self.longestDays * Self.day - 1)
        let issued = try Certificate(
            version: .v3, serialNumber: Certificate.SerialNumber(), publicKey: own.publicKey,
            notValidBefore: start, notValidAfter: min(end, certificate.notValidAfter),
            issuer: certificate.subject, subject: subject,
            extensions: Certificate.Extensions {
                Critical(BasicConstraints.notCertificateAuthority)
                Critical(KeyUsage(digitalSignature: true))
                if let usage { usage }
                if !hosts.isEmpty { SubjectAlternativeNames(hosts) }
                SubjectKeyIdentifier(hash: own.publicKey)
                AuthorityKeyIdentifier(keyIdentifier: issuer.keyIdentifier)
            }, issuerPrivateKey: key)
        let documents = [try issued.serializeAsPEM(), try own.serializeAsPEM()]
        return documents.map { $0.pemString + "\n" }.joined()
    }
}
