import SwiftASN1
import X509

#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// Why the other side's certificate is not accepted.
struct CertificateRefusal: Error, Hashable, CustomStringConvertible {
    /// The certificate's subject; empty if it has none.
    let name: String
    /// Reads on from the certificate.
    let reason: String
    let cause: TLSFailure.Cause

    init(name: String, _ cause: TLSFailure.Cause, _ reason: String) {
        self.name = name
        self.cause = cause
        self.reason = reason
    }

    var description: String { "certificate \(name.isEmpty ? "without a name" : name) \(reason)" }
}

/// Decides whose certificates are accepted, as Java does and not as the TLS library would: a certificate
/// that is in the trust store itself is good whatever it says, and so is an old authority's.
struct PeerJudge: Sendable {
    /// Nil: the system's authorities.
    let trust: TrustStore?
    let revocations: RevocationList?

    /// Java has 10 as well. Source: jdk.tls.maxHandshakeMessageSize and maxServerCertificateChainLength.
    static let longestChain = 10

    init(trust: TrustStore?, revocations: RevocationList? = nil) {
        self.trust = trust
        self.revocations = revocations
    }

    /// - Parameters:
    ///   - chain: the other side's certificate and, as far as it has sent them, those of its issuers.
    ///   - roles: what the certificate must be for.
    ///   - names: hosts and addresses of which it must be for one; nil: any will do.
    func refusal(
        of chain: [Certificate], as roles: [TLSRole], names: [String]? = nil
    ) async -> CertificateRefusal? {
        guard let leaf = chain.first else {
            return CertificateRefusal(name: "", .certificate, "is missing")
        }
        func refusal(_ cause: TLSFailure.Cause, _ reason: String) -> CertificateRefusal {
            CertificateRefusal(name: leaf.name, cause, reason)
        }
        if chain.count > Self.longestChain {
            return refusal(
                .certificate,
                "comes with \(chain.count) certificates; \(Self.longestChain) are the most")
        }
        if let names, !leaf.isFor(oneOf: names) {
            let wanted = names.joined(separator: " or ")
            return refusal(.hosts, "is for \(leaf.hosts.hostList), and not for \(wanted)")
        }
        if roles == [.client] && leaf.subject.isEmpty {
            return refusal(.certificate, "names nobody")
        }
        if trust?.contains(leaf) == true { return nil }
        if let reason = leaf.problem(at: Date()) { return refusal(.certificate, reason) }
        if let role = roles.first(where: { !leaf.allows($0) }) {
            let side = role == .client ? "clients" : "servers"
            return refusal(.roles, "is not for \(side), by its extended key usage")
        }
        if let revocations, let revoked = chain.first(where: revocations.contains) {
            return refusal(
                .certificate,
                revoked == leaf ? "is revoked" : "has a revoked issuer, \(revoked.name)")
        }
        return await issuerProblem(of: leaf, chain).map { refusal(.issuer, $0) }
    }

    /// Why a certificate's issuers are not trusted; reads on from it. Nil: they are.
    func issuerProblem(of leaf: Certificate, _ chain: [Certificate]) async -> String? {
        let roots = trust.map { CertificateStore($0.certificates) } ?? .systemTrustRoots
        var verifier = Verifier(rootCertificates: roots) {
            IntermediatesAreCAs()
            RFC5280Policy()
            ExtensionsCheckedHere()
        }
        let result = await verifier.validate(
            leaf: leaf, intermediates: CertificateStore(chain.dropFirst()))
        guard case .couldNotValidate(let failures) = result else { return nil }
        if let failure = failures.last { return "is refused: \(failure.policyFailureReason)" }
        let issuer = chain.last.map { JavaName.text(of: $0.issuer) } ?? ""
        guard let trust else {
            return "was issued by \(issuer), which is no authority that this system knows"
        }
        let known = trust.certificates.prefix(3).map(\.name).joined(separator: "; ")
        let more = trust.certificates.count > 3 ? " and \(trust.certificates.count - 3) more" : ""
        return "was issued by \(issuer), which is not in \(trust.path) (it has \(known)\(more))"
    }
}

extension Certificate {
    /// Why the certificate does not count at this time; nil: it does.
    fileprivate func problem(at time: Date) -> String? {
        if notValidAfter < time { return "ended on \(notValidAfter.day)" }
        return notValidBefore > time ? "begins on \(notValidBefore.day)" : nil
    }
}

/// Refuses an intermediate of X.509 version 1, which has no basic constraints. `RFC5280Policy` takes any such
/// certificate for a CA, so its holder could issue any identity. Only a trusted root may be that old.
///
/// Source: RFC 5280, 6.1.4 (k).
private struct IntermediatesAreCAs: VerifierPolicy {
    let verifyingCriticalExtensions: [ASN1ObjectIdentifier] = []

    func chainMeetsPolicyRequirements(chain: UnverifiedCertificateChain) -> PolicyEvaluationResult {
        // A pinned client certificate is an anchor too, but only a self-issued one can be a root CA.
        let isRoot = chain.last.map { $0.subject == $0.issuer } ?? false
        let issuers = chain.dropFirst().dropLast(isRoot ? 1 : 0)
        guard let issuer = issuers.first(where: { $0.version != .v3 }) else { return .meetsPolicy }
        return .failsToMeetPolicy(
            reason: "its issuer \(issuer.name) is a version 1 certificate, which cannot be an "
                + "intermediate CA")
    }
}

/// Stands for checks that are made before the library's.
private struct ExtensionsCheckedHere: VerifierPolicy {
    let verifyingCriticalExtensions: [ASN1ObjectIdentifier] = [
        .X509ExtensionID.extendedKeyUsage, .X509ExtensionID.subjectAlternativeName,
        .X509ExtensionID.basicConstraints, .X509ExtensionID.keyUsage,
        .X509ExtensionID.nameConstraints,
    ]

    func chainMeetsPolicyRequirements(chain: UnverifiedCertificateChain) -> PolicyEvaluationResult {
        .meetsPolicy
    }
}
