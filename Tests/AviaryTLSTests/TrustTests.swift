import FoundationEssentials
import NIOSSL
import Testing
import X509

@testable import AviaryTLS

@Suite struct TrustTests {
    @Test(arguments: ["ca.pem", "trust.jks", "trust.p12", "stores/trust-without-marks.p12"])
    func `a trust store is read whatever its format`(name: String) throws {
        let store = try TrustStore(Fixture.store(name))
        #expect(store.certificates.map(\.name) == ["CN=Aviary Test CA,O=Aviary Test"])
        #expect(store.notices.count == (name.contains("without-marks") ? 1 : 0))
    }

    @Test(arguments: ["server.p12", "server.jks"])
    func `a key store trusts nobody, as in Java`(name: String) {
        let error = #expect(throws: TLSFileError.self) { try TrustStore(Fixture.store(name)) }
        #expect(error?.problem.contains("keytool -importcert") == true)
    }

    /// Against what a live Apache ZooKeeper makes of each certificate.
    @Test func `the same clients are let in as by Apache, under the same names`() async throws {
        let judge = PeerJudge(trust: try TrustStore(Fixture.store("ca.pem")))
        for (file, answer) in try Fixture.rows("identities.tsv") {
            let chain = try Fixture.chain(file)
            let refusal = await judge.refusal(of: chain, as: [.client])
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
    func `a version 1 client certificate is accepted but cannot issue`(trusted: String) async throws
    {
        let verifier = PeerJudge(trust: try TrustStore(Fixture.store("version1/\(trusted)")))
        let client = try Fixture.chain("version1/client.pem")
        #expect(await verifier.refusal(of: client, as: [.client]) == nil)
        let forged = try Fixture.chain("version1/forged.pem") + client
        let refusal = await verifier.refusal(of: forged, as: [.client])
        #expect(refusal?.reason.contains("CN=client is a version 1 certificate") == true)
    }

    @Test func `a certificate that is trusted itself is good whatever it says`() async throws {
        let judge = PeerJudge(trust: try TrustStore(Fixture.store("stores/trust-leaves.pem")))
        for name in ["client", "client-expired", "client-serverauth", "client-otherca"] {
            let refusal = await judge.refusal(of: try Fixture.chain("\(name).pem"), as: [.client])
            #expect(refusal == nil, "\(name): \(refusal?.description ?? "")")
        }
        #expect(
            await judge.refusal(of: try Fixture.chain("client-chain.pem"), as: [.client]) != nil)
    }

    @Test(arguments: [
        ("server.pem", "localhost", true), ("server.pem", "127.0.0.1", true),
        ("server.pem", "::1", true),
        ("server.pem", "elsewhere.test", false), ("server-wronghost.pem", "localhost", false),
        ("server-wronghost.pem", "192.0.2.1", true), ("server-cnonly.pem", "localhost", true),
    ])
    func `a certificate is for its hosts and addresses`(
        file: String, host: String, isFor: Bool
    ) async throws {
        let judge = PeerJudge(trust: try TrustStore(Fixture.store("ca.pem")))
        let refusal = await judge.refusal(
            of: try Fixture.chain(file), as: [.server], names: ["other.test", host])
        #expect((refusal == nil) == isFor, "\(refusal?.description ?? "")")
    }

    @Test func `a revoked certificate is refused`() async throws {
        let trust = try TrustStore(Fixture.store("ca.pem"))
        let list = try RevocationList(Fixture.path("ca.crl.pem"), issuers: trust.certificates)
        let judge = PeerJudge(trust: trust, revocations: list)
        let refusal = await judge.refusal(
            of: try Fixture.chain("client-revoked.pem"), as: [.client])
        #expect(refusal?.reason == "is revoked")
        #expect(await judge.refusal(of: try Fixture.chain("client.pem"), as: [.client]) == nil)
    }

    @Test func `a revocation list of somebody else is refused`() throws {
        let other = try TrustStore(Fixture.store("other-ca.pem"))
        #expect(throws: TLSFileError.self) {
            try RevocationList(Fixture.path("ca.crl.pem"), issuers: other.certificates)
        }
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
        }
    }
}
