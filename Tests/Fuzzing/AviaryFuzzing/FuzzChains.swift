import AviaryDigests
import SwiftASN1
import X509

@testable import AviaryTLS

/// Certificates in DER: a trusted one, and then the chain that a peer shows. An accepted chain must lead
/// to the trusted one, by signatures that a second library confirms.
func fuzzChain(_ bytes: [UInt8]) {
    let certificates = DER.split(bytes).compactMap(TLSCertificate.init)
    guard let anchor = certificates.first else { return }
    var file = StoreFile("input")
    file.content = Secret(anchor.der)
    guard let trust = try? TrustStore(file) else { return }
    let verifier = CertificateVerifier(trust: trust)
    let chain = Array(certificates.dropFirst().prefix(CertificateVerifier.maximumChainLength))
    let asServer = verifier.refusal(of: chain, as: [.server], names: ["a.example.org", "10.1.2.3"])
    guard asServer == nil || verifier.refusal(of: chain, as: [.client]) == nil else { return }
    let path = (try? verifier.path(from: chain)) ?? []
    precondition(path.first == chain.first, "the path is another certificate's")
    precondition(path.last == anchor, "the path does not end at the trusted certificate")
    precondition(
        path.dropFirst().dropLast().allSatisfy(\.fields.is_ca), "an intermediate is not a CA")
    for (subject, issuer) in zip(path, path.dropFirst()) {
        // swift-certificates cannot read all that Java accepts, such as RSASSA-PSS.
        guard let signed = try? Certificate(derEncoded: subject.der),
            let signer = try? Certificate(derEncoded: issuer.der)
        else { continue }
        precondition(
            signer.publicKey.isValidSignature(signed.signature, for: signed),
            "a forged signature was accepted")
    }
}
