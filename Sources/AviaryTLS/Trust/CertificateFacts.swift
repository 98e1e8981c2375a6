#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// The role that a certificate is used for.
package enum TLSRole: Sendable, Hashable, CaseIterable {
    case client
    case server
}

/// A summary of a certificate, for display.
package struct CertificateFacts: Sendable, Hashable {
    /// The subject, in the form used in ACLs.
    package let name: String
    package let issuer: String
    /// The host names and addresses that the certificate is valid for.
    package let hosts: [String]
    /// The expiry date, as in 2027-03-01.
    package let lastDay: String
    /// Whole days until expiry; negative once it has expired.
    package let daysLeft: Int
    package let roles: [TLSRole]

    /// Summarizes the certificate that a key store presents as a server.
    package init(ofKeyIn file: StoreFile) throws(TLSFileError) {
        self.init(try KeyStore(file).entry(for: .server).certificate)
    }

    package init(_ certificate: TLSCertificate) {
        name = certificate.name
        issuer = certificate.shownIssuer
        hosts = certificate.hosts
        lastDay = certificate.notValidAfter.day
        daysLeft = certificate.notValidAfter.daysLeft
        roles = TLSRole.allCases.filter(certificate.allows)
    }
}

extension [String] {
    /// A certificate's hosts, formatted for a message.
    package var hostList: String { isEmpty ? "no host" : joined(separator: ", ") }
}

extension Date {
    /// Whole days from now; negative for a date in the past.
    var daysLeft: Int { Int((timeIntervalSinceNow / 86_400).rounded(.down)) }

    /// The date in UTC, as in 2027-03-01.
    var day: String { formatted(.iso8601.year().month().day()) }
}
