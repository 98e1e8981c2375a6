package import AviaryTLS
import AviaryWire
import FoundationEssentials
import SwiftASN1
import X509

/// An issued certificate without its private key, as input for renewal or revocation.
package struct IssuedCertificate: Sendable, Hashable {
    let certificate: Certificate
    package let facts: CertificateFacts
    /// The certificate in PEM.
    package let text: String
    /// The fingerprint, computed as in `LoadedCertificates`.
    package let fingerprint: String

    /// All certificates of a PEM file, in order. A file without certificates is an error.
    package static func all(in path: String) throws(TLSFileError) -> [IssuedCertificate] {
        let blocks = PEMBlock.all(in: try FileBytes.read(path)).filter(\.isCertificate)
        if blocks.isEmpty { throw TLSFileError(path, "has no certificate in PEM") }
        return try blocks.map { block throws(TLSFileError) in
            guard let certificate = try? Certificate(derEncoded: block.der),
                let parsed = TLSCertificate(der: block.der)
            else { throw TLSFileError(path, "has a certificate that cannot be read") }
            return IssuedCertificate(
                certificate: certificate, facts: CertificateFacts(parsed), text: block.text,
                fingerprint: LoadedCertificates.fingerprint(of: block.der))
        }
    }

    /// The first certificate of a PEM file.
    package static func first(in path: String) throws(TLSFileError) -> IssuedCertificate {
        try all(in: path)[0]
    }

    /// Whether this certificate appears in a file of revocation lists. Signatures are not checked.
    package func isListed(in path: String) throws(TLSFileError) -> Bool {
        try RevocationList(path, issuers: []).hasEntry(serial: serialNumber, issuer: facts.issuer)
    }

    /// When one of our CAs issued it, in whole seconds since 1970.
    package var issuedAtSeconds: Int64 {
        Int64(certificate.notValidBefore.timeIntervalSince1970 + CertificateAuthority.leeway)
    }

    /// The serial number in hexadecimal.
    package var serialNumber: String { Hexadecimal.withColons(certificate.serialNumber.bytes) }
}
