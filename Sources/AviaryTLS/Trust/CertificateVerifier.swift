import CCertificates
import Synchronization

#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// Why the peer's certificate is rejected.
struct CertificateRefusal: Error, Hashable, CustomStringConvertible {
    let name: String
    let expiry: ClientExpiries.Expiry?
    /// Continues a sentence that starts with the certificate's name.
    let reason: String
    let cause: TLSFailure.Cause

    init(_ certificate: TLSCertificate?, _ cause: TLSFailure.Cause, _ reason: String) {
        name = certificate?.shownName ?? "chain"
        expiry = certificate.map(ClientExpiries.Expiry.init)
        self.cause = cause
        self.reason = reason
    }

    var description: String { "certificate \(name) \(reason)" }
}

/// Verifies peers' certificate chains. See Design/0023-whose-certificate-is-good.md.
final class CertificateVerifier: Sendable {
    let trust: TrustStore
    private let revocations: RevocationList?
    /// Intermediates from accepted chains, kept because a resumed session supplies only its leaf.
    private let intermediates = Mutex<Set<TLSCertificate>>([])

    /// Source: jdk.tls.maxCertificateChainLength, Java 17.
    static let maximumChainLength = 10
    /// The maximum number of partial certification paths to try while searching for a trust anchor.
    private static let maximumSearchSteps = 32
    /// The maximum number of paths whose signatures are verified. Verification starts at the trust
    /// anchor, so a forged path costs only one signature check.
    private static let maximumValidations = 4
    private static let maximumIntermediates = 1000

    init(trust: TrustStore, revocations: RevocationList? = nil) {
        self.trust = trust
        self.revocations = revocations
    }

    /// - Parameters:
    ///   - chain: the peer's certificate, followed by issuers in any order.
    ///   - roles: the roles that the certificate must be valid for.
    ///   - names: the certificate must match one of these hosts or addresses; nil skips the check.
    func refusal(
        of chain: [TLSCertificate], as roles: [TLSRole], names: [String]? = nil
    ) -> CertificateRefusal? {
        guard let leaf = chain.first else {
            return CertificateRefusal(nil, .certificate, "is empty")
        }
        if let defect = leaf.defect { return CertificateRefusal(leaf, .certificate, defect) }
        if roles == [.client] && leaf.isAnonymous {
            return CertificateRefusal(
                leaf, .certificate, "has no subject and no critical alternative name")
        }
        if !trust.contains(leaf) {
            if let reason = leaf.problem(at: Date()) {
                return CertificateRefusal(leaf, .certificate, reason)
            }
            if let reason = roles.lazy.compactMap(leaf.problem(as:)).first {
                return CertificateRefusal(leaf, .roles, reason)
            }
        }
        do throws(CertificateRefusal) {
            let path = try path(from: chain)
            intermediates.withLock {
                if $0.count < Self.maximumIntermediates {
                    $0.formUnion(path.dropFirst().dropLast())
                }
            }
        } catch {
            return error
        }
        guard let names, !leaf.isFor(oneOf: names) else { return nil }
        let wanted = Set(names).sorted().joined(separator: " or ")
        return CertificateRefusal(
            leaf, .hosts, "is for \(leaf.hosts.hostList), and not for \(wanted)")
    }

    var knownIntermediates: [TLSCertificate] { intermediates.withLock { Array($0) } }

    /// Whether a chain that was accepted earlier has a revoked certificate now. Checks no signature.
    func isRevoked(_ chain: [TLSCertificate]) -> Bool {
        var path = Array(chain.prefix(1))
        while let last = path.last, !trust.contains(last),
            let issuer = (trust.issuers(of: last) + chain).first(where: {
                last.names(issuer: $0) && !path.contains($0)
            })
        {
            path.append(issuer)
        }
        return firstRevoked(in: path) != nil
    }

    // MARK: Paths

    /// A valid path from the first certificate to a certificate in the trust store. Shorter paths
    /// are tried first.
    func path(from chain: [TLSCertificate]) throws(CertificateRefusal) -> [TLSCertificate] {
        let leaf = chain[0]
        if let revoked = firstRevoked(in: [leaf]) { throw refusal(of: leaf, revoked, "is revoked") }
        if trust.contains(leaf) { return [leaf] }
        var partial = [[leaf]]
        var next = 0
        var validations = 0
        var failure: CertificateRefusal?
        while next < min(partial.count, Self.maximumSearchSteps), let last = partial[next].last {
            let start = partial[next]
            next += 1
            for anchor in trust.issuers(of: last) where validations < Self.maximumValidations {
                do throws(CertificateRefusal) {
                    try checkIssuers(start + [anchor])
                    validations += 1
                    try validate(start + [anchor])
                    return start + [anchor]
                } catch {
                    failure = failure ?? error
                }
            }
            for issuer in chain
            where partial.count < Self.maximumSearchSteps && last.names(issuer: issuer)
                && !start.contains(issuer)
            {
                partial.append(start + [issuer])
            }
        }
        throw failure
            ?? CertificateRefusal(
                leaf, .issuer, trust.lacking(issuerOf: partial.last?.last ?? leaf))
    }

    /// The checks that need no signature verification. As in Java, an anchor's validity dates are
    /// ignored.
    private func checkIssuers(_ path: [TLSCertificate]) throws(CertificateRefusal) {
        let now = Date()
        for (index, issuer) in path.enumerated().dropFirst() {
            let isAnchor = index == path.count - 1
            let below = path[1..<index].count { !$0.fields.is_self_issued }
            var problem = issuer.defect ?? issuer.problemAsIssuer(isTrusted: isAnchor)
            if !isAnchor { problem = problem ?? issuer.problem(at: now) }
            if (0..<below).contains(issuer.fields.path_length) {
                problem = problem ?? "has a path length constraint of \(issuer.fields.path_length)"
            }
            if let problem { throw refusal(of: path[0], issuer, problem) }
        }
        if let revoked = firstRevoked(in: path) {
            throw refusal(of: path[0], revoked, "is revoked")
        }
    }

    private func validate(_ path: [TLSCertificate]) throws(CertificateRefusal) {
        var culprit = 0
        let handles: [OpaquePointer?] = unsafe path.map { unsafe $0.handle }
        if let reason = unsafe aviary_validate_path(handles, path.count, &culprit) {
            throw refusal(
                of: path[0], path[culprit], "is invalid: \(unsafe String(cString: reason))")
        }
        for (index, issuer) in path.enumerated().dropFirst() {
            let host = issuer.forbiddenHost(
                among: path[0].hostPatterns + path[1..<index].flatMap(\.alternativeHosts))
            if let host {
                throw refusal(of: path[0], issuer, "has name constraints that rule out \(host)")
            }
        }
    }

    /// A trusted certificate also counts as revoked if one of its issuers in the trust store is
    /// revoked.
    private func firstRevoked(in path: [TLSCertificate]) -> TLSCertificate? {
        guard let revocations else { return nil }
        var path = path
        while let last = path.last, trust.contains(last), !last.fields.is_self_issued {
            let issuers = trust.issuers(of: last).filter { !path.contains($0) }
            guard let issuer = issuers.first(where: { !revocations.contains($0) }) ?? issuers.first
            else { break }
            path.append(issuer)
        }
        return path.first(where: revocations.contains)
    }

    private func refusal(
        of leaf: TLSCertificate, _ culprit: TLSCertificate, _ problem: String
    ) -> CertificateRefusal {
        CertificateRefusal(
            leaf, .certificate,
            culprit == leaf ? problem : "is refused: its issuer \(culprit.shownName) \(problem)")
    }
}
