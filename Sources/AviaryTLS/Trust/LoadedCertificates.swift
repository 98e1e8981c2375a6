import AviaryWire

/// Fingerprints of the files that an endpoint uses, so that tools can tell whether a server has
/// loaded a copy of the same files.
package struct LoadedCertificates: Hashable, Sendable {
    /// The fingerprint of the endpoint's own certificate.
    package let certificate: String
    /// The fingerprints of the trusted certificates, sorted; empty if the system's CAs are used.
    package let trusted: [String]
    /// A fingerprint of the entries of the revocation lists.
    package let revocations: String

    /// - Parameter prefix: the prefix of this side's keys in `zoo.cfg`, such as `ssl.`.
    package func text(prefix: String) -> String {
        """
        \(prefix)loaded.certificate=\(certificate)
        \(prefix)loaded.trusted=\(trusted.joined(separator: ","))
        \(prefix)loaded.revocations=\(revocations)

        """
    }

    /// The first eight bytes of the SHA-256 hash, in hexadecimal.
    package static func fingerprint(of bytes: [UInt8]) -> String {
        Hexadecimal.encode(HashFunction.sha256.hash(bytes).prefix(8)).description
    }
}

extension LoadedCertificates {
    /// Finds the lines of `text(prefix:)` in an answer to `conf`.
    package init?(in answer: String, prefix: String) {
        let lines = answer.split(whereSeparator: \.isNewline)
        func value(_ name: String) -> String? {
            let start = "\(prefix)loaded.\(name)="
            return lines.first { $0.hasPrefix(start) }.map { String($0.dropFirst(start.count)) }
        }
        guard let certificate = value("certificate"), let trusted = value("trusted"),
            let revocations = value("revocations")
        else { return nil }
        self.init(
            certificate: certificate, trusted: trusted.split(separator: ",").map(String.init),
            revocations: revocations)
    }

    init(own: TLSCertificate?, trusted: [TLSCertificate], revoked: Set<Revocation>) {
        let entries = revoked.map(\.line).sorted().joined(separator: "\n")
        self.init(
            certificate: own.map { Self.fingerprint(of: $0.der) } ?? "",
            trusted: trusted.map { Self.fingerprint(of: $0.der) }.sorted(),
            revocations: Self.fingerprint(of: Array(entries.utf8)))
    }
}
