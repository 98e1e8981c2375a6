import AviaryWire
import CCertificates

#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// One result of checking the TLS files.
package struct TLSFinding: Sendable, Hashable {
    package enum Weight: String, Sendable, Hashable, CaseIterable {
        case right
        /// The setup works, but the operator should know about the finding.
        case note
        /// The setup works with Aviary, but not with Apache ZooKeeper.
        case apache
        /// Legitimate peers are rejected, or illegitimate ones accepted.
        case wrong
    }

    package let weight: Weight
    /// One sentence, including the fix.
    package let text: String

    package init(_ weight: Weight, _ text: String) {
        self.weight = weight
        self.text = text
    }
}

extension TLSContext {
    /// How many days before expiry to start warning.
    package static let warnedDays = 30

    private func ownPath(as role: TLSRole) -> String { settings.keyStore(as: role)?.path ?? "" }

    /// What verifies a certificate that is presented in this role, here or at a peer with the same settings.
    private func verifier(ofPeersAs role: TLSRole) -> CertificateVerifier {
        verifier(as: role == .server ? .client : .server)
    }

    /// The trust stores that the settings name, each once.
    private var namedTrustStores: [TrustStore] {
        let named = TLSRole.allCases.filter {
            roles.contains($0) && settings.trustStore(as: $0) != nil
        }
        let stores = named.map { verifier(as: $0).trust }
        return stores.first?.path == stores.last?.path ? Array(stores.prefix(1)) : stores
    }

    /// The first certificate to expire, and its file. Considers our own chains, their anchors, and
    /// each trust store's longest-lived certificate.
    private var firstToExpire: (certificate: TLSCertificate, path: String)? {
        var all: [(certificate: TLSCertificate, path: String)] = []
        for role in TLSRole.allCases {
            guard let chain = own(role)?.chain else { continue }
            let verifier = self.verifier(ofPeersAs: role)
            all += ((try? verifier.path(from: chain)) ?? chain).map {
                ($0, chain.contains($0) ? ownPath(as: role) : verifier.trust.path)
            }
        }
        for trust in namedTrustStores {
            all += trust.certificates.prefix(1).map { ($0, trust.path) }
        }
        return all.min { $0.certificate.notValidAfter < $1.certificate.notValidAfter }
    }

    /// Days until `firstToExpire` expires; negative once it has expired.
    package var daysLeft: Int? { firstToExpire.map { CertificateFacts($0.certificate).daysLeft } }

    /// A finding if `firstToExpire` has expired or will soon; otherwise nil.
    package var expiry: TLSFinding? {
        guard let (certificate, path) = firstToExpire else { return nil }
        let facts = CertificateFacts(certificate)
        guard facts.daysLeft < Self.warnedDays else { return nil }
        let isLeaf = roles.contains { own($0)?.certificate == certificate }
        let subject = isLeaf ? path : "\(facts.name) in \(path)"
        let way = "put a new one in its place, no restart needed"
        if facts.daysLeft < 0 {
            return TLSFinding(.wrong, "\(subject) expired on \(facts.lastDay); \(way)")
        }
        return TLSFinding(
            .note, "\(subject) expires on \(facts.lastDay), in \(facts.daysLeft) days; \(way)")
    }

    /// Verifies our own certificates as a peer would, and checks their expiry.
    ///
    /// - Parameters:
    ///   - roles: the roles in which this process uses the certificates.
    ///   - names: the hosts and addresses that peers use to connect to this process.
    ///   - areEqual: whether the peers are servers with the same settings as this one, so that
    ///     their trust store and the names that they connect to are known.
    package func checkOwnCertificates(
        as roles: [TLSRole], names: [String], areEqual: Bool
    ) -> [TLSFinding] {
        var findings = [expiry].compactMap { $0 }
        for role in roles {
            guard let own = own(role) else { continue }
            findings += check(own, as: role, names: names, areEqual: areEqual).filter {
                !findings.contains($0)
            }
        }
        return findings
    }

    private func check(
        _ own: KeyEntry, as role: TLSRole, names: [String], areEqual: Bool
    ) -> [TLSFinding] {
        let (certificate, verifier, ownPath) = (
            own.certificate, self.verifier(ofPeersAs: role), self.ownPath(as: role)
        )
        var problems = [certificate.defect].compactMap { $0 }
        if !(areEqual && verifier.trust.contains(certificate)) {
            if let problem = certificate.problem(as: role) {
                let other =
                    areEqual && role == .client
                    ? ", or add a key with a client certificate to the store" : ""
                problems.append("\(problem); have it issued again for that\(other)")
            }
            if certificate.notValidBefore > Date(), let problem = certificate.problem(at: Date()) {
                problems.append(problem)
            }
        }
        var findings = problems.map { TLSFinding(.wrong, "\(ownPath) \($0)") }
        for name in names where !certificate.isFor(oneOf: [name]) {
            findings.append(
                TLSFinding(
                    areEqual ? .wrong : .note,
                    "\(ownPath) is for \(certificate.hosts.hostList), and others call this "
                        + "server \(name); make one for both"))
        }
        do throws(CertificateRefusal) {
            if !verifier.trust.certificates.isEmpty { _ = try verifier.path(from: own.chain) }
        } catch {
            let others = role == .client ? "servers" : "clients"
            let trusting =
                areEqual
                ? "use a certificate from the members' CA; trust another CA only if it issues to members alone"
                : "\(others) need that CA in their trust store"
            let way = error.cause == .issuer ? trusting : "replace it"
            findings.append(
                TLSFinding(areEqual ? .wrong : .note, "\(ownPath) \(error.reason); \(way)"))
        }
        return findings
    }

    /// Other findings about the files.
    package var remarks: [TLSFinding] {
        var findings = notices.map { TLSFinding(.note, $0) }
        if let note = (own(.server) ?? own(.client))?.apacheNote {
            findings.append(TLSFinding(.apache, note))
        }
        let ownPath = self.ownPath(as: .server)
        if let keyFile = settings.keyStore?.keyFile {
            findings.append(
                TLSFinding(.apache, "Apache needs \(ownPath) and \(keyFile) joined in one file"))
        }
        if own(.server)?.certificate.alternativeHosts.isEmpty == true {
            findings.append(
                TLSFinding(
                    .note,
                    "\(ownPath) names hosts by its common name only, which clients in Go and other new "
                        + "ones do not accept; have it issued with alternative names"))
        }
        let soon = Date(timeIntervalSinceNow: Double(Self.warnedDays) * 86_400)
        let reported = firstToExpire?.certificate
        for trust in namedTrustStores {
            for trusted in trust.certificates where trusted != reported {
                let expiring =
                    trusted.notValidAfter < soon ? "expires on \(trusted.notValidAfter.day)" : nil
                guard let problem = trusted.defect ?? trusted.problem(at: Date()) ?? expiring else {
                    continue
                }
                findings.append(
                    TLSFinding(.note, "\(trust.path) has \(trusted.shownName), which \(problem)"))
            }
        }
        let secrets = TLSRole.allCases.filter(roles.contains).flatMap { role in
            let keys = settings.keyStore(as: role)
            return [
                keys?.keyFile ?? keys?.path, keys?.passwordPath,
                settings.trustStore(as: role)?.passwordPath,
            ]
        }
        for path in secrets.compactMap(\.self).uniqued() where FileBytes.isReadableByAll(path) {
            findings.append(
                TLSFinding(.note, "every user of this machine can read \(path): chmod 600 \(path)"))
        }
        return findings
    }

    /// A CA that both contexts trust as servers, directly or as the issuer of a trusted certificate. A
    /// certificate issued for the other context may then be accepted here too.
    package func authority(sharedWith other: TLSContext) -> String? {
        let (own, others) = (verifier(as: .server).trust, other.verifier(as: .server).trust)
        func reached(from one: TrustStore, in another: TrustStore) -> TLSCertificate? {
            one.certificates.first { another.contains($0) || !another.issuers(of: $0).isEmpty }
        }
        let below = reached(from: own, in: others).flatMap { $0.fields.is_ca ? $0 : nil }
        return (reached(from: others, in: own) ?? below)?.shownName
    }

    /// Why the certificate in a file would be rejected here; nil if it would be accepted.
    package func refusal(
        ofCertificateIn file: StoreFile, as role: TLSRole
    ) throws(TLSFileError) -> String? {
        let chain = try KeyStore(file).entry(for: role).chain
        return verifier(ofPeersAs: role).refusal(of: chain, as: [role])?.description
    }
}
