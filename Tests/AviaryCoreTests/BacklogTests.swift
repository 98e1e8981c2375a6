import AviaryWire
import NIOCore
import TestSupport
import Testing

@testable import AviaryCore

/// Clients that are behind with their replies and events.
@Suite(.unit)
struct BacklogTests {
    private let harness = CoreHarness {
        ($0.maximumBufferBytes, $0.maximumReplyBatchBytes) = (400_000, 20_000)
        ($0.outboxPieceBytes, $0.stallMilliseconds) = (5000, 2000)
    }
    private let value = String(repeating: "x", count: 10_000)
    /// Larger than a connection's floor.
    private let largeValue = String(repeating: "x", count: 60_000)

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
        #expect(harness.core.connections[client.id.slot].flow.outbox.readableBytes < 31_000)
        client.send(.setData) { $0.writeSet("/a", "") }
        let replies = client.replies()
        #expect(replies.map(\.xid) == replies.map(\.xid).sorted() && replies.count == 42)
        #expect(replies[1...40].allSatisfy { $0.body.count > value.count })
        #expect(!client.isClosed)
    }

    @Test func `one reply may exceed the budget, also behind a write`() {
        let client = harness.client()
        _ = client.create("/a", String(repeating: "x", count: 600_000))
        harness.persistsAtOnce = false
        client.send(.create) { $0.writeCreate("/b") }
        client.send(.getData) { $0.writeRead("/a", watch: false) }
        harness.persist()
        #expect(client.replies().map(\.error) == [0, 0] && !client.isClosed)
    }

    @Test func `reads between two writes are all answered, and share one copy of a large value`() {
        let client = harness.client()
        _ = client.create("/a")
        harness.persistsAtOnce = false
        client.send(.setData) { $0.writeSet("/a", value) }
        for _ in 0..<100 { client.send(.getData) { $0.writeRead("/a", watch: false) } }
        client.send(.setData) { $0.writeSet("/a", "") }
        #expect(harness.core.outstandingCount == 102)
        harness.persist()
        #expect(harness.core.bufferedBytes < 5 * value.count)
        let replies = client.replies()
        #expect(replies.map(\.xid) == Array(2...103) && !client.isClosed)
        #expect(replies.dropFirst().dropLast().allSatisfy { $0.text == value })
        #expect(harness.core.bufferedBytes == 0)
    }

    private func watcher() -> TestClient {
        let watcher = harness.client(timeout: 40_000)
        _ = watcher.ask(.addWatch) {
            $0.writeText("/")
            $0.writeInteger(Int32(1))
        }
        return watcher
    }

    /// Fires events of about 10 kB.
    private func fire(_ count: Int) {
        let writer = harness.client(timeout: 40_000)
        for _ in 0..<count { _ = writer.create("/\(value)", flags: 2) }
    }

    @Test(arguments: [(3, false), (33, true)])
    func `only a stalled watcher is dropped, and only under pressure`(events: Int, isDropped: Bool)
    {
        let (slow, stalled) = (watcher(), watcher())
        fire(events)
        for _ in 0..<20 {
            slow.report(unsent: 1000, hasProgressed: true)
            stalled.report(unsent: 1000)
            harness.advance(milliseconds: 250)
        }
        #expect(slow.replies().count == events && !slow.isClosed)
        #expect(stalled.replies().count == (isDropped ? 0 : events))
        #expect(stalled.isClosed == isDropped)
        harness.core.checkInvariants()
    }

    @Test func `at the ceiling the watcher that is furthest behind is dropped`() {
        let (prompt, behind) = (watcher(), watcher())
        var received = 0
        for _ in 0..<10 {
            fire(5)
            received += prompt.replies().count
            #expect(harness.core.bufferedBytes <= 400_000)
        }
        #expect(received == 50 && !prompt.isClosed)
        #expect(behind.replies().isEmpty && behind.isClosed)
    }

    /// Copies of the events would take ten times the budget.
    @Test
    func `watchers share one copy of a transaction's events until all have read it`() {
        let owner = harness.client()
        let name = String(repeating: "n", count: 200)
        for _ in 0..<500 { _ = owner.create("/\(name)", flags: 3) }
        let watchers = (0..<40).map { _ in watcher() }
        owner.send(.closeSession)
        for watcher in watchers {
            #expect((100_000..<400_000).contains(harness.core.bufferedBytes))
            #expect(watcher.replies().count == 500 && !watcher.isClosed)
            harness.core.checkInvariants()
        }
        #expect(harness.core.bufferedBytes == 0)
    }

    @Test func `large reads behind many clients' writes wait for buffer space`() {
        let clients = (0..<30).map { _ in harness.client() }
        _ = clients[0].create("/a", String(repeating: "x", count: 40_000))
        harness.persistsAtOnce = false
        for client in clients {
            client.send(.setData) { $0.writeSet("/", "") }
            client.send(.getData) { $0.writeRead("/a", watch: false) }
        }
        harness.persist()
        #expect(harness.core.bufferedBytes < 400_000)

        // The newest and the oldest take turns, each once an earlier client has read its reply.
        var errors = [[Int32]](repeating: [], count: clients.count)
        for _ in clients {
            for (index, client) in clients.enumerated() {
                errors[index] += client.replies().map(\.error)
            }
        }
        #expect(errors.allSatisfy { $0 == [0, 0] } && !clients.contains(where: \.isClosed))
    }

    @Test func `a large write does not wait for the unread replies of others`() {
        let (slow, writer) = (harness.client(), harness.client())
        slow.report(unsent: 360_000, hasProgressed: true)
        #expect(writer.create("/a", value)?.error == 0)
    }

    @Test func `a client waiting for buffer space gets a ping reply whenever it sends data`() {
        let (slow, held) = (harness.client(timeout: 40_000), harness.client(timeout: 10_000))
        _ = held.create("/a", largeValue)
        slow.report(unsent: 360_000, hasProgressed: true)
        #expect(held.get("/a") == nil)
        for hasNewInput in [true, false, true] {
            harness.advance(milliseconds: 3000)
            if hasNewInput { held.ping() } else { held.send(ByteBuffer()) }
            #expect(held.replies().map(\.xid) == (hasNewInput ? [SpecialXid.ping] : []))
        }
    }

    @Test func `a reply is queued after earlier watch events and before later ones`() {
        let watcher = watcher()
        fire(6)
        let xid = watcher.send(.exists) { $0.writeRead("/", watch: false) }
        fire(6)
        #expect(watcher.replies().map(\.xid).firstIndex(of: xid) == 6)
    }

    @Test func `large reads wait while the buffers are full, and small ones do not`() {
        let (slow, large, quiet) = (harness.client(), harness.client(), harness.client())
        _ = quiet.create("/a", largeValue)
        _ = quiet.create("/b", value)
        slow.report(unsent: 360_000, hasProgressed: true)
        #expect(large.get("/a") == nil && large.next == .wait)
        #expect(quiet.get("/b")?.text == value && quiet.set("/", "x")?.error == 0)
        slow.report(hasProgressed: true)
        #expect(large.isListed && large.replies().map(\.text) == [largeValue])
    }

    @Test func `a client reads ahead no more than it leaves for others, and frees it on close`() {
        let (greedy, other, last) = (harness.client(), harness.client(), harness.client())
        let taken = [greedy, other, last].map { client in
            client.report(unsent: 1)
            var byteCount = 0
            while case let limit = client.readLimit, limit > 0 {
                var bytes = ByteBuffer(repeating: 0, count: limit)
                harness.core.receive(
                    &bytes, on: client.id, takesTurn: false, at: harness.now, into: &harness.effects
                )
                _ = harness.core.takeOutbox(of: client.id, at: harness.now)
                byteCount += limit
            }
            return byteCount - BufferFloor.inputBytes
        }
        #expect((80_000...100_000).contains(taken[0]) && (40_000...60_000).contains(taken[1]))
        greedy.disconnect()
        #expect(last.wantsInput)
    }

    @Test func `frames that were read ahead do not renew a session again`() {
        let client = harness.client(timeout: 10_000)
        _ = client.create("/a", largeValue)
        client.report(unsent: 1)
        for _ in 0..<5 { client.send(.getData) { $0.writeRead("/a", watch: false) } }
        client.report()
        for _ in 0..<3 {
            client.send(ByteBuffer())
            #expect(harness.core.takeOutbox(of: client.id, at: harness.now).bytes.readableBytes > 0)
            harness.advance(milliseconds: 4000)
        }
        #expect(harness.core.sessionCount == 0)
    }

    @Test
    func
        `only bytes from a client with a backlog keep its session, and an expiry discards the backlog`()
    {
        let client = harness.client(timeout: 10_000)
        readBehindAWrite(client)
        for _ in 0..<5 {
            harness.advance(milliseconds: 5000)
            client.report(unsent: 1000)
            client.ping()
        }
        #expect(harness.core.connections[client.id.slot].phase == .established)
        for _ in 0..<3 {
            harness.advance(milliseconds: 5000)
            client.report(unsent: 1000, hasProgressed: true)
        }
        let outbox = harness.core.takeOutbox(of: client.id, at: harness.now)
        #expect(outbox.next == .close && outbox.discardsBacklog)
    }

    @Test func `an orderly close delivers a long backlog first`() {
        let watcher = watcher()
        fire(6)
        let xid = watcher.send(.closeSession)
        #expect(
            watcher.replies().map(\.xid) == Array(repeating: SpecialXid.notification, count: 6) + [
                xid
            ])
        #expect(watcher.isClosed)
    }

    @Test func `closeSession does not discard the client's pending replies`() {
        let client = harness.client()
        client.send(.closeSession)
        let outbox = harness.core.takeOutbox(of: client.id, at: harness.now)
        #expect(outbox.next == .close && !outbox.discardsBacklog && outbox.bytes.readableBytes > 0)
    }
}
