#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// Which side of a connection a certificate is for.
package enum TLSRole: Sendable, Hashable, CaseIterable {
    case client
    case server
}

/// What people want to know of a certificate.
package struct CertificateFacts: Sendable, Hashable {
    /// The subject as it stands in access control lists.
    package let name: String
    package let issuer: String
    /// The hosts and addresses that it is for.
    package let hosts: [String]
    /// As in 2027-03-01.
    package let lastDay: String
    /// Whole days until it ends; negative once it has.
    package let daysLeft: Int
    package let roles: [TLSRole]

    /// Of the certificate in a key store that is shown to others.
    package init(ofKeyIn file: StoreFile) throws(TLSFileError) {
        self.init(try KeyStore(file).entry(for: .server).certificate)
    }

    init(_ certificate: TLSCertificate) {
        name = certificate.name
        issuer = certificate.shownIssuer
        hosts = certificate.hosts
        lastDay = certificate.notValidAfter.day
        daysLeft = Int((certificate.notValidAfter.timeIntervalSinceNow / 86_400).rounded(.down))
        roles = TLSRole.allCases.filter(certificate.allows)
    }
}

extension [String] {
    /// Hosts that a certificate is for, in a message.
    package var hostList: String { isEmpty ? "no host" : joined(separator: ", ") }
}

extension Date {
    /// As in 2027-03-01, in UTC.
    var day: String { formatted(.iso8601.year().month().day()) }
}
