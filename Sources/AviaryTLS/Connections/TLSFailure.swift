import NIOSSL

/// Why an encrypted connection did not come about, or broke; reads on from the other side's name.
package struct TLSFailure: Error, Hashable, CustomStringConvertible {
    /// What an administrator may have to change.
    package enum Cause: Sendable, Hashable {
        /// The other side's certificate is for other hosts.
        case hosts
        /// The other side's certificate is not for this side of a connection.
        case roles
        case issuer
        /// The other side has no certificate, or one that has ended, or that cannot be accepted at all.
        case certificate
        /// The other side refuses this side's certificate.
        case ownCertificate
        /// No TLS version or cipher suite in common.
        case nothingInCommon
        /// The other side does not speak TLS.
        case plain
        /// The other side has closed the connection, or says nothing.
        case silence
        case other
    }

    package let description: String
    package let cause: Cause

    /// Whether this side has refused the other's certificate, or the lack of one.
    package var isRefusal: Bool { [.hosts, .roles, .issuer, .certificate].contains(cause) }

    package init(_ description: String, cause: Cause = .other) {
        self.description = description
        self.cause = cause
    }

    /// - Parameter refusal: what this side had against the other's certificate.
    init(_ error: any Error, refusal: CertificateRefusal?) {
        if let refusal {
            self.init(
                "presents a certificate that is not accepted: \(refusal)", cause: refusal.cause)
            return
        }
        if let known = error as? TLSFailure {
            self = known
            return
        }
        let text = "\(error)"
        let known = Self.explanations.first { text.contains($0.0) }
        self.init(known?.1 ?? "breaks TLS: \(Self.reasons(in: text))", cause: known?.2 ?? .other)
    }

    /// What the library names as reasons, without the places in its sources.
    private static func reasons(in text: String) -> String {
        let reasons = text.split(separator: "OPENSSL_internal:").dropFirst()
            .map { $0.prefix { $0.isUppercase || $0.isNumber || $0 == "_" } }
        return reasons.isEmpty ? text : reasons.joined(separator: ", ")
    }

    /// Nil for an error that is not the other side's refusal.
    package init?(explaining error: any Error) {
        guard error is BoringSSLError, "\(error)".contains("ALERT") else { return nil }
        self.init(error, refusal: nil)
    }

    private static let explanations: [(String, String, Cause)] = [
        (
            "PEER_DID_NOT_RETURN_A_CERTIFICATE",
            "presents no certificate, and one is required; clients also withhold one that no trusted CA has issued, or "
                + "whose key is not RSA, ECDSA or Ed25519",
            .certificate
        ),
        (
            "KEY_USAGE_BIT_INCORRECT",
            "presents a certificate whose key usage lacks digitalSignature",
            .certificate
        ),
        ("UNSUPPORTED_PROTOCOL", "has no TLS version in common with us", .nothingInCommon),
        ("PROTOCOL_VERSION", "has no TLS version in common with us", .nothingInCommon),
        ("NO_SHARED_CIPHER", "has no cipher suite in common with us", .nothingInCommon),
        (
            "HANDSHAKE_FAILURE",
            "has no cipher suite in common with us, or refuses our certificate",
            .nothingInCommon
        ),
        ("UNKNOWN_CA", "does not know who issued our certificate", .ownCertificate),
        ("CERTIFICATE_EXPIRED", "says that our certificate has expired", .ownCertificate),
        ("CERTIFICATE_REVOKED", "says that our certificate is revoked", .ownCertificate),
        (
            "CERTIFICATE_REQUIRED", "needs a certificate, and we have none to show", .ownCertificate
        ),
        // OpenSSL's clients say so in plain text, where an encrypted record is expected.
        ("BAD_PACKET_LENGTH", "refuses our certificate", .ownCertificate),
        ("BAD_CERTIFICATE", "refuses our certificate, or the lack of one", .ownCertificate),
        ("CERTIFICATE_UNKNOWN", "refuses our certificate", .ownCertificate),
        (
            "UNSUPPORTED_CERTIFICATE", "says that our certificate is not for this purpose",
            .ownCertificate
        ),
        ("HTTP_REQUEST", "speaks HTTP, and not TLS", .plain),
        ("WRONG_VERSION_NUMBER", "does not speak TLS", .plain),
        (
            "Connection reset",
            "closes the connection at the TLS handshake: does it speak TLS on this port?",
            .silence
        ),
        ("EOF during handshake", "closes the connection during the TLS handshake", .silence),
        ("uncleanShutdown", "has closed the connection", .silence),
    ]
}
