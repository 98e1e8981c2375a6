import AviaryWire
import NIOCore
import TestSupport
import Testing

@testable import AviaryCore

/// The core never runs an exchange; these tests play the driver.
private struct IdleExchange: KerberosExchange {
    func step(_ token: [UInt8], then completion: @escaping @Sendable (KerberosStep) -> Void) {
        Issue.record("the core has called the Kerberos library")
    }
}

@Suite(.unit)
struct KerberosTests {
    private let harness: CoreHarness = {
        var policy = SASLPolicy()
        policy.beginKerberos = { IdleExchange() }
        policy.isInACLs = true
        return CoreHarness(authentication: Authentication(digest: nil, sasl: policy))
    }()

    private func finish(_ client: TestClient, _ step: KerberosStep) {
        harness.core.finishKerberosCheck(
            of: client.id, step, at: harness.now, into: &harness.effects)
        harness.persist()
    }

    private func createOwnNode(_ client: TestClient) {
        client.send(.create) { $0.writeCreate("/own", acl: [ACL(.all, "auth", "")]) }
    }

    @Test func `later requests wait for the check, and other clients do not`() {
        let client = harness.client()
        client.send(.sasl) { $0.writeText("token") }
        createOwnNode(client)
        #expect(client.replies() == [])
        #expect(client.next == .wait)
        #expect(harness.notices.contains(.kerberosToken(client.id)))
        #expect(harness.client().exists("/own")?.error == ZooKeeperError.noNode.rawValue)
        finish(client, .authenticated(user: "alice"))
        let replies = client.replies()
        #expect(replies.map(\.xid) == [1, 2])
        #expect(replies.map(\.error) == [0, 0])
        #expect(replies.first?.body == [255, 255, 255, 255])
    }

    @Test func `frames sent before the session exists keep their order`() throws {
        harness.persistsAtOnce = false
        let client = try #require(harness.connect())
        client.shake()
        for token in ["first", "second"] { client.send(.sasl) { $0.writeText(token) } }
        client.send(.whoAmI)
        harness.persist()
        #expect(client.connectResponse() != nil)
        #expect(harness.core.kerberosCheck(of: client.id)?.token == Array("first".utf8))
        finish(client, .challenge([1]))
        #expect(client.replies().map(\.xid) == [1])
        #expect(harness.core.kerberosCheck(of: client.id)?.token == Array("second".utf8))
        finish(client, .authenticated(user: "alice"))
        #expect(client.replies().map(\.xid) == [2, 3])
    }

    @Test func `a full Kerberos queue closes the connection without a reply`() {
        let client = harness.client()
        client.send(.sasl) { $0.writeText("token") }
        finish(client, .busy)
        #expect(client.replies() == [])
        #expect(client.isClosed)
    }

    @Test func `a late result does not reach the next connection in the slot`() {
        let gone = harness.client()
        gone.send(.sasl) { $0.writeText("token") }
        gone.disconnect()
        let next = harness.client()
        next.send(.sasl) { $0.writeText("token") }
        #expect(next.id.slot == gone.id.slot)
        finish(gone, .authenticated(user: "alice"))
        next.ping()
        #expect(next.replies() == [])
        #expect(next.next == .wait)
    }
}
