import FoundationEssentials
import NIOSSL
import TestSupport
import Testing

@testable import AviaryTLS

@Suite(.unit)
struct TrustTests {
    @Test(arguments: ["ca.pem", "trust.jks", "trust.p12", "stores/trust-without-marks.p12"])
    func `a trust store is read whatever its format`(name: String) throws {
        let store = try TrustStore(Fixture.store(name))
        #expect(store.certificates.map(\.name) == ["CN=Aviary Test CA,O=Aviary Test"])
        #expect(store.notices.count == (name.contains("without-marks") ? 1 : 0))
    }

    @Test(arguments: ["server.p12", "server.jks"])
    func `a key store is refused as a trust store, as in Java`(name: String) {
        let error = #expect(throws: TLSFileError.self) { try TrustStore(Fixture.store(name)) }
        #expect(error?.problem.contains("keytool -importcert") == true)
    }

    /// Against what a live Apache ZooKeeper makes of each certificate.
    @Test func `client certificates are accepted and named as by Apache`() throws {
        let verifier = CertificateVerifier(trust: try TrustStore(Fixture.store("ca.pem")))
        for (file, answer) in try Fixture.rows("identities.tsv") {
            let chain = try Fixture.chain(file)
            let refusal = verifier.refusal(of: chain, as: [.client])
            if answer.hasPrefix("refused") {
                #expect(refusal != nil, "\(file)")
            } else {
                #expect(refusal == nil, "\(file): \(refusal?.description ?? "")")
                let name = answer.dropFirst("x509:".count).replacing(" and super", with: "")
                #expect(chain[0].name == String(name), "\(file)")
            }
        }
    }

    @Test(arguments: ["root.pem", "client.pem"])
    func `a version 1 client certificate is accepted but cannot issue`(trusted: String) throws {
        let verifier = CertificateVerifier(
            trust: try TrustStore(Fixture.store("version1/\(trusted)")))
        let client = try Fixture.chain("version1/client.pem")
        #expect(verifier.refusal(of: client, as: [.client]) == nil)
        let forged = try Fixture.chain("version1/forged.pem") + client
        let refusal = verifier.refusal(of: forged, as: [.client])
        #expect(refusal?.reason.contains("CN=client is a version 1 certificate") == true)
    }

    @Test func `a directly trusted certificate passes despite expiry, role or issuer`() throws {
        let verifier = CertificateVerifier(
            trust: try TrustStore(Fixture.store("stores/trust-leaves.pem")))
        for name in ["client", "client-expired", "client-serverauth", "client-otherca"] {
            let refusal = verifier.refusal(of: try Fixture.chain("\(name).pem"), as: [.client])
            #expect(refusal == nil, "\(name): \(refusal?.description ?? "")")
        }
        #expect(
            verifier.refusal(of: try Fixture.chain("client-chain.pem"), as: [.client]) != nil)
    }

    @Test(arguments: [
        ("server.pem", "localhost", true), ("server.pem", "127.0.0.1", true),
        ("server.pem", "::1", true),
        ("server.pem", "elsewhere.test", false), ("server-wronghost.pem", "localhost", false),
        ("server-wronghost.pem", "192.0.2.1", true), ("server-cnonly.pem", "localhost", true),
    ])
    func `a certificate is valid only for its hosts and addresses`(
        file: String, host: String, isFor: Bool
    ) throws {
        let verifier = CertificateVerifier(trust: try TrustStore(Fixture.store("ca.pem")))
        let refusal = verifier.refusal(
            of: try Fixture.chain(file), as: [.server], names: ["other.test", host])
        #expect((refusal == nil) == isFor, "\(refusal?.description ?? "")")
    }

    @Test func `a revoked certificate is refused`() throws {
        let trust = try TrustStore(Fixture.store("ca.pem"))
        let list = try RevocationList(Fixture.path("ca.crl.pem"), issuers: trust.certificates)
        let verifier = CertificateVerifier(trust: trust, revocations: list)
        let refusal = verifier.refusal(
            of: try Fixture.chain("client-revoked.pem"), as: [.client])
        #expect(refusal?.reason == "is revoked")
        #expect(verifier.refusal(of: try Fixture.chain("client.pem"), as: [.client]) == nil)
    }

    @Test func `a revocation list from an untrusted CA is reported and still loaded`() throws {
        let other = try TrustStore(Fixture.store("other-ca.pem"))
        let list = try RevocationList(Fixture.path("ca.crl.pem"), issuers: other.certificates)
        #expect(list.notices.contains { $0.contains("is not in the trust store") })
        #expect(list.contains(try Fixture.chain("client-revoked.pem")[0]))
    }

    @Test func `a revocation list with a wrong signature is refused`() throws {
        var der = PEMBlock.all(in: try FileBytes.read(Fixture.path("ca.crl.pem")))[0].der
        der[der.count - 1] ^= 1
        let issuers = try Fixture.chain("ca.pem")
        #expect(throws: TLSFileError.self) { try RevocationList(der, "list", issuers: issuers) }
    }

    @Test(arguments: [
        ("*.example.org", "ZK1.example.org.", true), ("zk*.example.org", "zk1.example.org", true),
        ("zk*.example.org", "db1.example.org", false), ("*.example.org", "a.b.example.org", false),
        ("*.example.org", "example.org", false), ("*", "localhost", false),
        ("a*a.org", "a.org", false),
        ("127.0.0.1", "127.0.0.1", false), ("*.0.0.1", "127.0.0.1", false),
    ])
    func `a wildcard matches one label, and a DNS name never matches an IP address`(
        name: String, host: String, matches: Bool
    ) {
        #expect(HostPattern.name(name).matches(host) == matches)
    }

    @Test func `names are written as Java writes them`() throws {
        let rows = try Fixture.rows("names/names.tsv")
        #expect(rows.count == 60)
        for (hex, name) in rows {
            let digits = Array(hex)
            let bytes = stride(from: 0, to: digits.count, by: 2).compactMap {
                UInt8(String(digits[$0...($0 + 1)]), radix: 16)
            }
            #expect(JavaName.text(ofDER: bytes) == name)
            #expect(JavaName.printedForm(of: name) == name)
        }
    }
}
