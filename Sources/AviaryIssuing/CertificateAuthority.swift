package import AviaryTLS
import Crypto
import FoundationEssentials
import SwiftASN1
import X509

/// The subject, hosts and roles of a certificate to issue.
package struct CertificateRequest: Sendable, Hashable {
    /// The common name.
    package var name: String
    /// The organizational unit, which tells apart holders of the same name.
    package var unit: String?
    /// The hosts and addresses that the certificate is for; empty for a client.
    package var hosts: [String]
    package var roles: [TLSRole]

    package init(_ name: String, unit: String? = nil, hosts: [String] = [], roles: [TLSRole]) {
        self.name = name
        self.unit = unit
        self.hosts = hosts
        self.roles = roles
    }
}

/// Issues certificates for one ensemble, with P-256 keys, which every client supports.
package struct CertificateAuthority: Sendable {
    let certificate: Certificate
    let key: Certificate.PrivateKey

    private static let day: TimeInterval = 86_400
    /// The CA's validity in days (20 years).
    private static let ownDays = 7300.0
    /// A certificate's validity in days; Apple's systems reject longer periods.
    private static let maximumDays = 825.0
    /// How far certificates are backdated, to allow for clock skew.
    static let leeway: TimeInterval = 3600

    /// The start of a new certificate's validity, in whole seconds. X509 would round a fraction
    /// to the nearest second, and so could record a time after the certificate was issued.
    private static func backdatedNow() -> Date {
        Date(timeIntervalSince1970: Date().timeIntervalSince1970.rounded(.down) - leeway)
    }

    /// Creates a self-signed CA.
    package init(_ name: String, organization: String) throws {
        key = Certificate.PrivateKey(P256.Signing.PrivateKey())
        let subject = try DistinguishedName {
            OrganizationName(organization)
            CommonName(name)
        }
        let identifier = SubjectKeyIdentifier(hash: key.publicKey)
        let start = Self.backdatedNow()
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

    /// Loads an existing CA.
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

    /// The CA certificate in PEM, for peers' trust stores.
    package var certificateText: String {
        get throws { try certificate.serializeAsPEM().pemString + "\n" }
    }

    /// The CA's private key in PEM. Anyone who has it can issue trusted certificates.
    package var keyText: String { get throws { try key.serializeAsPEM().pemString + "\n" } }

    /// The organization name shared by all certificates that this CA issues.
    package var organization: String {
        let names = certificate.subject.flatMap { $0 }
        return names.first { $0.type == .RDNAttributeType.organizationName }.map { "\($0.value)" }
            ?? ""
    }

    /// The subject, for messages.
    package var name: String { "\(certificate.subject)" }

    /// The CA certificate's fingerprint, computed as in `LoadedCertificates`.
    package var fingerprint: String {
        get throws { LoadedCertificates.fingerprint(of: try certificate.serializeAsPEM().derBytes) }
    }

    package func hasIssued(_ issued: IssuedCertificate) -> Bool {
        let other = issued.certificate
        return other.issuer == certificate.subject
            && certificate.publicKey.isValidSignature(other.signature, for: other)
    }

    /// Generates a key and issues a certificate for it.
    ///
    /// - Returns: the key and the certificate, as one PEM file.
    package func issue(_ request: CertificateRequest) throws -> String {
        let subject = try DistinguishedName {
            OrganizationName(organization)
            if let unit = request.unit { OrganizationalUnitName(unit) }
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

    /// Generates a key and issues a certificate with the subject, hosts and purposes of an existing
    /// certificate. The caller must check that the old certificate should be renewed.
    ///
    /// - Returns: the key and the certificate, as one PEM file.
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
        let start = Self.backdatedNow()
        let end = start.addingTimeInterval(Self.maximumDays * Self.day - 1)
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
