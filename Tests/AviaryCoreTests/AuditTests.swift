import AviaryWire
import TestSupport
import Testing

@testable import AviaryCore

@Suite(.unit)
struct AuditTests {
    private func harness() -> CoreHarness { CoreHarness({ $0.audits = true }) }

    private func entries(of harness: CoreHarness) -> [AuditEntry] {
        harness.notices.compactMap { if case .audited(let entry) = $0 { entry } else { nil } }
    }

    @Test func `each change has an entry with its outcome`() {
        let harness = harness()
        let client = harness.client()
        _ = client.create("/a")
        _ = client.create("/a")
        _ = client.create("/s-", flags: 3)
        _ = client.get("/a")
        let found = entries(of: harness)
        #expect(
            found.map(\.operation) == [.create(flags: 0), .create(flags: 0), .create(flags: 3)])
        #expect(found.map(\.path) == ["/a", "/a", "/s-0000000001"])
        #expect(found.map(\.isSuccess) == [true, false, true])
        #expect(Set(found.map(\.session)).count == 1 && found[0].session != .none)
        #expect(Set(found.map(\.host)) == ["127.0.0.1"])
    }

    @Test func `each ephemeral node of a closed or expired session has an audit entry`() {
        let harness = harness()
        let client = harness.client()
        _ = client.create("/e", flags: 1)
        _ = client.ask(.closeSession) { _ in }
        #expect(entries(of: harness).last?.operation == .expiry)
        #expect(entries(of: harness).last?.path == "/e")
        let other = harness.client()
        _ = other.create("/f", flags: 1)
        harness.advance(milliseconds: 100_000)
        #expect(entries(of: harness).last?.path == "/f")
        #expect(entries(of: harness).count { $0.operation == .expiry } == 2)
    }

    @Test func `auditing is off by default`() {
        let harness = CoreHarness()
        _ = harness.client().create("/a")
        #expect(entries(of: harness).isEmpty)
    }
}
