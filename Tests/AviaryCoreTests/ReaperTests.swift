import AviaryWire
import NIOCore
import TestSupport
import Testing

@testable import AviaryCore

@Suite(.unit)
struct ReaperTests {
    private let minute: Int64 = 60_000

    private func harness() -> CoreHarness {
        CoreHarness {
            $0.maximumSessionTimeoutMilliseconds = .max
            $0.minimumSessionTimeoutMilliseconds = 1_000_000_000
        }
    }

    @Test func `a container is reaped only after its last child is deleted`() {
        let harness = harness()
        let client = harness.client()
        for path in ["/used", "/never", "/full"] {
            _ = client.ask(.createContainer) { $0.writeCreate(path, flags: 4) }
        }
        for path in ["/used/c", "/full/c"] { _ = client.create(path) }
        _ = client.delete("/used/c")
        harness.advance(milliseconds: minute - 1)
        #expect(harness.core.tree.find("/used") != nil)
        harness.advance(milliseconds: 1)
        #expect(harness.core.tree.find("/used") == nil)
        #expect(harness.core.tree.find("/never") != nil)
        #expect(harness.core.tree.find("/full") != nil)
        let last = harness.appended.last
        #expect(last?.header.type == .deleteContainer)
        #expect(last?.header.session == SessionID.none)
        #expect(harness.core.statistics.digestMismatches == 0)
    }

    @Test(arguments: [false, true])
    func `a tenant keeps its top node, and so does every container below a closed root`(
        isClosed: Bool
    ) {
        let harness = harness()
        let user = Identity(scheme: "sasl", id: "app")
        harness.reload([Tenant(name: TenantName("my-app")?.key ?? "", scope: .identity(user))])
        let client = harness.client()
        let containers = ["/my-app", "/other", "/my-app/deep"]
        for path in containers {
            _ = client.ask(.createContainer) { $0.writeCreate(path, flags: 4) }
            _ = client.create("\(path)/c")
            _ = client.delete("\(path)/c")
        }
        _ = client.ask(.createTTL) { body in
            body.writeCreate("/ttl", flags: 5)
            body.writeInteger(Int64(1))
        }
        if isClosed {
            _ = client.ask(.setACL) {
                SetACLRequest(path: .root, acl: ACL.readableByAll, version: -1).write(to: &$0)
            }
        }

        for _ in 0..<3 { harness.advance(milliseconds: minute) }
        let left = (containers + ["/ttl"]).filter { harness.core.tree.find(Path($0)) != nil }
        #expect(left == (isClosed ? ["/my-app", "/other"] : ["/my-app"]))
    }

    @Test func `a TTL node is reaped once its TTL has passed since its last change`() {
        let harness = harness()
        let client = harness.client()
        for path in ["/old", "/touched"] {
            _ = client.ask(.createTTL) { body in
                body.writeCreate(path, flags: 5)
                body.writeInteger(Int64(90_000))
            }
        }
        harness.advance(milliseconds: minute)
        _ = client.set("/touched", "again")
        #expect(harness.core.tree.find("/old") != nil)
        harness.advance(milliseconds: minute)
        #expect(harness.core.tree.find("/old") == nil)
        #expect(harness.core.tree.find("/touched") != nil)
        harness.advance(milliseconds: minute)
        #expect(harness.core.tree.find("/touched") == nil)
    }

    @Test func `container deletes are rate-limited`() {
        let harness = harness()
        let client = harness.client()
        for number in 0..<100 {
            _ = client.ask(.createContainer) { $0.writeCreate("/c\(number)", flags: 4) }
            _ = client.create("/c\(number)/x")
            _ = client.delete("/c\(number)/x")
        }
        let before = harness.core.tree.nodeCount
        harness.advance(milliseconds: minute)
        let first = before - harness.core.tree.nodeCount
        #expect((1...20).contains(first))
        for _ in 0..<10 { harness.advance(milliseconds: 100) }
        #expect(harness.core.tree.nodeCount == before - 100)
    }

    @Test func `a container is not reaped while the create of a child is outstanding`() {
        let harness = harness()
        let client = harness.client()
        _ = client.ask(.createContainer) { $0.writeCreate("/c", flags: 4) }
        _ = client.create("/c/x")
        harness.persistsAtOnce = false
        client.send(.delete) { $0.writeVersion("/c/x") }
        harness.persist()
        client.send(.create) { $0.writeCreate("/c/y") }
        harness.advance(milliseconds: minute)
        harness.persist()
        #expect(harness.core.tree.find("/c/y") != nil)
    }
}
