import AviaryWire
import FoundationEssentials
import TestSupport
import Testing

@testable import AviaryCore

@Suite(.unit)
struct X509Tests {
    private func harness() -> CoreHarness {
        CoreHarness(
            authentication: Authentication(
                digest: CoreHarness.digest, x509: X509Policy(superUser: "CN=admin,O=X")))
    }

    private func client(_ name: ByteString, of harness: CoreHarness) -> TestClient {
        let client = harness.client()
        harness.core.secured(client.id, certificate: name)
        return client
    }

    @Test func `an x509 ACL admits only its certificate and the super user`() throws {
        let harness = harness()
        let alice = client("CN=alice,O=X", of: harness)
        _ = alice.ask(.create) { $0.writeCreate("/own", acl: [ACL(.all, "auth", "")]) }
        let acl = try #require(alice.ask(.getACL) { $0.writeText("/own") })
        var reader = JuteReader(acl.body.raw)
        #expect(try ACL.readList(from: &reader) == [ACL(.all, "x509", "CN=alice,O=X")])
        #expect(alice.get("/own")?.error == 0)
        #expect(
            client("CN=bob,O=X", of: harness).get("/own")?.error == ZooKeeperError.noAuth.rawValue)
        #expect(client("CN=admin,O=X", of: harness).get("/own")?.error == 0)
    }

    @Test func `an x509 ACL entry is compared literally, including spaces`() {
        let harness = harness()
        let alice = client("CN=alice,O=X", of: harness)
        _ = alice.ask(.create) { $0.writeCreate("/n", acl: [ACL(.all, "x509", "CN=alice, O=X")]) }
        #expect(alice.get("/n")?.error == ZooKeeperError.noAuth.rawValue)
    }

    @Test func `x509 authentication succeeds with a certificate and fails without one`() {
        let harness = harness()
        #expect(client("CN=alice,O=X", of: harness).auth("x509", "")?.error == 0)
        let plain = harness.client()
        #expect(plain.auth("x509", "")?.error == ZooKeeperError.authFailed.rawValue)
        #expect(plain.isClosed)
    }

    @Test func `a certificate is enough where x509 is required`() {
        let harness = CoreHarness({ $0.requiredSchemes = ["x509"] })
        #expect(client("CN=alice", of: harness).get("/")?.error == 0)
        let refused = harness.client().get("/")?.error
        #expect(refused == ZooKeeperError.sessionClosedRequireAuth.rawValue)
    }

    @Test func `distinguished names in ACLs are validated as in Java`() throws {
        let file = fixture("security/names/valid.tsv")
        let rows = try String(decoding: Data(contentsOf: file), as: UTF8.self).split(
            separator: "\n")
        #expect(rows.count == 400)
        for row in rows.dropFirst() {
            let cells = row.split(separator: "\t", omittingEmptySubsequences: false)
            let digits = Array(cells[0])
            let name = stride(from: 0, to: digits.count, by: 2).compactMap {
                UInt8(String(digits[$0...($0 + 1)]), radix: 16)
            }
            let text = String(decoding: name, as: UTF8.self)
            #expect(
                DistinguishedNameSyntax.isValid(ByteString(name)) == (cells[1] == "valid"),
                "\(text)")
        }
    }
}
