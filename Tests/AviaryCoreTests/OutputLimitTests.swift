import AviaryWire
import NIOCore
import TestSupport
import Testing

@testable import AviaryCore

@Suite(.unit)
struct OutputLimitTests {
    private let harness = CoreHarness()

    private func take(_ client: TestClient, limit: Int = .max) -> Outbox {
        harness.core.takeOutbox(of: client.id, limit: limit, at: harness.now)
    }

    @Test(arguments: [10, 200_000])
    func `output above the limit is withheld whole, until a limit admits it`(size: Int) {
        let client = harness.client()
        _ = client.create("/a", String(repeating: "x", count: size))
        client.send(.getData) { $0.writeRead("/a", watch: false) }
        let replyBytes = 24 + size + Stat.byteCount
        let withheld = take(client, limit: replyBytes - 1)
        #expect(withheld.bytes.readableBytes == 0)
        #expect(withheld.withheldBytes == replyBytes)
        #expect(withheld.next != .read)
        let taken = take(client, limit: replyBytes)
        #expect(taken.bytes.readableBytes == replyBytes)
        #expect(taken.withheldBytes == 0)
    }

    @Test func `an orderly close waits for withheld output`() {
        let client = harness.client()
        let xid = client.send(.closeSession)
        #expect(take(client, limit: 0).next == .wait)
        #expect(client.replies().map(\.xid) == [xid])
        #expect(client.isClosed)
    }

    @Test func `an expired session is cut off without a turn`() {
        let client = harness.client(timeout: 4000)
        client.ping()
        harness.advance(milliseconds: 10_000)
        #expect(take(client, limit: 0).next == .close)
    }

    @Test func `fired events are reported once, with the writer's outbox`() {
        let (writer, watchers) = (harness.client(), (0..<3).map { _ in harness.client() })
        for watcher in watchers { _ = watcher.exists("/a", watch: true) }
        writer.send(.create) { $0.writeCreate("/a") }
        #expect([take(writer, limit: 0), take(writer)].map(\.firedEvents) == [3, 0])
        #expect(watchers.map { take($0).firedEvents } == [0, 0, 0])
    }
}
