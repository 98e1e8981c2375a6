import AviaryWire
import TestSupport
import Testing

@testable import AviaryCore

/// Those who come by HTTP.
@Suite(.unit)
struct VisitorTests {
    private static let address = Identity(scheme: "ip", id: "127.0.0.1")
    private static let bob = Identity(scheme: "digest", id: "bob:HASH")
    private static let bobs = ACL(.all, "digest", "bob:HASH")

    @Test func `nodes whose ACL names a user are counted`() {
        let harness = CoreHarness()
        let client = harness.client()
        for path in ["/a", "/b"] {
            _ = client.ask(.create) { $0.writeCreate(path, acl: [Self.bobs]) }
        }
        #expect(harness.nodeCount(naming: [Self.bob]) == 2)
        #expect(harness.nodeCount(naming: [Self.bob, Identity(scheme: "sasl", id: "bob")]) == 2)
        #expect(harness.nodeCount(naming: [Self.address]) == 0)
    }

    @Test func `a subtree is listed children first, subject to ACLs and a limit`() throws {
        let harness = CoreHarness()
        let client = harness.client()
        for path in ["/a", "/a/b", "/a/b/c", "/a/d", "/ab"] {
            _ = client.ask(.create) { $0.writeCreate(path) }
        }
        #expect(try harness.paths(below: "/a", limit: 3) == ["/a/b/c", "/a/d", "/a/b"])
        #expect(try harness.paths(below: "/a", limit: 2) == nil)
        #expect(throws: ZooKeeperError.noNode) { try harness.paths(below: "/none", limit: 3) }
        _ = client.ask(.setACL) {
            SetACLRequest(path: "/a/b", acl: [Self.bobs], version: -1).write(to: &$0)
        }
        #expect(throws: ZooKeeperError.noAuth) { try harness.paths(below: "/a", limit: 3) }
        #expect(try harness.paths(below: "/a", for: [Self.bob], limit: 3)?.count == 3)
    }
}

extension CoreHarness {
    fileprivate func nodeCount(naming identities: [Identity]) -> Int {
        core.nodeCount(naming: identities)
    }

    fileprivate func paths(
        below path: Path, for identities: [Identity] = [], limit: Int
    ) throws -> [Path]? {
        try core.branch(at: path, for: identities).paths(limit: limit)
    }
}
