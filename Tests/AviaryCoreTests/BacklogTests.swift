import AviaryWire
import NIOCore
import Testing

@testable import AviaryCore

/// Replies and events that exceed `maximumOutboxBytes`.
struct BacklogTests {
    private let harness = CoreHarness {
        ($0.maximumOutboxBytes, $0.maximumReplyBatchBytes) = (50_000, 20_000)
    }
    private let value = String(repeating: "x", count: 10_000)

    /// The node grows, so the reads are admitted as small ones.
    private func readBehindAWrite(_ client: TestClient) {
        _ = client.create("/a")
        harness.persistsAtOnce = false
        client.send(.setData) { $0.writeSet("/a", value) }
        for _ in 0..<40 { client.send(.getData) { $0.writeRead("/a", watch: false) } }
        harness.persist()
        harness.persistsAtOnce = true
    }

    @Test func `reads behind a write are answered as the client reads, before its next write`() {
        let client = harness.client()
        readBehindAWrite(client)
        #expect(harness.core.outstandingCount == 0)
        #expect(harness.core.connections[client.id.slot].outbox.readableBytes < 31_000)
        client.send(.setData) { $0.writeSet("/a", "") }
        let replies = client.replies()
        #expect(replies.map(\.xid) == replies.map(\.xid).sorted() && replies.count == 42)
        #expect(replies[1...40].allSatisfy { $0.body.count > value.count })
        #expect(!client.isClosed)
    }

    @Test func `one reply may exceed the limit, also behind a write`() {
        let client = harness.client()
        _ = client.create("/a", String(repeating: "x", count: 60_000))
        harness.persistsAtOnce = false
        client.send(.create) { $0.writeCreate("/b") }
        client.send(.getData) { $0.writeRead("/a", watch: false) }
        harness.persist()
        #expect(client.replies().map(\.error) == [0, 0] && !client.isClosed)
    }

    enum Reader: CaseIterable {
        case prompt, slow, stalled
    }

    @Test(arguments: Reader.allCases)
    func `a burst of events costs only a stalled watcher its connection`(reader: Reader) {
        let (watcher, writer) = (harness.client(), harness.client())
        _ = watcher.ask(.addWatch) {
            $0.writeText("/")
            $0.writeInteger(Int32(1))
        }
        for number in 0..<10 { _ = writer.create("/\(value)\(number)") }
        if reader != .prompt { harness.advance(milliseconds: 1000) }
        if reader == .slow { harness.core.hasDrainedSome(of: watcher.id, at: harness.now) }
        _ = writer.create("/last")
        #expect(watcher.replies().count == (reader == .stalled ? 0 : 11))
        #expect(watcher.isClosed == (reader == .stalled))
    }

    @Test func `a watcher that reads and falls ever further behind is disconnected`() {
        let harness = CoreHarness {
            ($0.maximumOutboxBytes, $0.maximumBacklogBytes) = (20_000, 50_000)
        }
        let (watcher, writer) = (harness.client(), harness.client())
        _ = watcher.ask(.addWatch) {
            $0.writeText("/")
            $0.writeInteger(Int32(1))
        }
        for number in 0..<5 { _ = writer.create("/\(value)\(number)") }
        #expect(watcher.replies().isEmpty && watcher.isClosed)
    }

    @Test
    func
        `only bytes from a client with a backlog keep its session, and an expiry discards the backlog`()
    {
        let client = harness.client(timeout: 10_000)
        readBehindAWrite(client)
        for _ in 0..<5 {
            harness.advance(milliseconds: 5000)
            harness.core.hasHeard(client.id, at: harness.now)
        }
        #expect(harness.core.connections[client.id.slot].phase == .established)
        for _ in 0..<3 {
            harness.advance(milliseconds: 5000)
            harness.core.hasDrainedSome(of: client.id, at: harness.now)
        }
        let outbox = harness.core.takeOutbox(of: client.id, at: harness.now)
        #expect(outbox.next == .close && outbox.discardsBacklog)
    }

    @Test func `a session that its client closes gets its replies`() {
        let client = harness.client()
        client.send(.closeSession)
        let outbox = harness.core.takeOutbox(of: client.id, at: harness.now)
        #expect(outbox.next == .close && !outbox.discardsBacklog && outbox.bytes.readableBytes > 0)
    }
}
