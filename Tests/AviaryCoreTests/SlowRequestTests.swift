import AviaryWire
import NIOCore
import TestSupport
import Testing

@testable import AviaryCore
@testable import AviaryLoad

@Suite(.unit)
struct SlowRequestTests {
    private func texts(_ requests: [SlowRequest]) -> [String] {
        requests.map {
            "\(String(decoding: $0.path, as: UTF8.self)) \($0.waits.longest) \($0.waits.total)"
        }
    }

    @Test(arguments: [500, 0] as [Int64])
    func `a write waits for the disk, and the read behind it for the write`(threshold: Int64) {
        let harness = CoreHarness { $0.slowRequestThresholdMilliseconds = threshold }
        let client = harness.client()
        harness.persistsAtOnce = false
        client.send(.create) { $0.writeCreate("/a") }
        harness.advance(milliseconds: 100)
        client.send(.exists) { $0.writeRead("/b", watch: false) }
        harness.advance(milliseconds: 600)
        #expect(texts(harness.reading().waiting) == (threshold == 0 ? [] : [" disk 700"]))
        harness.persist()
        #expect(
            texts(harness.reading().slow)
                == (threshold == 0 ? [] : ["/a disk 700", "/b earlierRequests 600"]))
    }

    @Test func `waits for admission and for the disk add up`() {
        let harness = CoreHarness()
        let client = harness.client()
        harness.persistsAtOnce = false
        var frame = client.frame(.create, xid: 1) { $0.writeCreate("/a") }
        harness.core.receive(
            &frame, on: client.id, takesTurn: false, at: harness.now, into: &harness.effects)
        harness.advance(milliseconds: 400)
        _ = client.replies()
        harness.advance(milliseconds: 200)
        harness.persist()
        #expect(texts(harness.reading().slow) == ["/a admission 600"])
    }

    @Test func `a request behind unread replies waits for its socket`() {
        let harness = CoreHarness()
        let client = harness.client()
        client.report(unsent: 1000)
        client.send(.exists) { $0.writeRead("/a", watch: false) }
        _ = harness.core.takeOutbox(of: client.id, at: harness.now)
        harness.advance(milliseconds: 800)
        _ = client.replies()
        #expect(texts(harness.reading().slow) == ["/a socket 800"])
    }

    @Test func `a request over a rate waits for its tenant's limit`() {
        var tenant = Tenant(name: "app", scope: .subtree("app"))
        tenant.requestsPerSecond = 1
        let harness = CoreHarness { $0.tenants = [tenant] }
        let client = harness.client()
        for _ in 0..<3 { _ = client.exists("/app") }
        harness.advance(milliseconds: 1000)
        _ = client.replies()
        #expect(texts(harness.reading().slow) == ["/app tenantLimit 1000"])
    }

    @Test func `syncs of later transactions are not blamed for a wait`() {
        var timeline = SyncTimeline()
        for step in Int64(0)..<10 {
            timeline.noteAppended(Zxid(step + 1), at: 100 * step)
            timeline.notePersisted(Zxid(step + 1), at: 100 * step + 90)
        }
        #expect(timeline.wait(of: Zxid(1), from: 0, to: 1000) == 90)
    }

    @Test func `a stall of many clients is reported once`() {
        let harness = CoreHarness()
        let clients = (0..<100).map { _ in harness.client(timeout: 40_000) }
        var history = harness.history()
        harness.persistsAtOnce = false
        for client in clients { client.send(.setData) { $0.writeSet("/", "") } }
        let stalls = (0..<10).compactMap { second in
            harness.persistsAtOnce = second >= 3
            return harness.record(into: &history)
        }
        #expect(
            stalls.map { "\($0.count) \($0.worst.cause) \($0.worst.waits.total)" } == [
                "100 disk 4000"
            ])
    }
}
