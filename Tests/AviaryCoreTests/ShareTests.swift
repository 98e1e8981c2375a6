import AviaryWire
import NIOCore
import TestSupport
import Testing

@testable import AviaryCore

/// How connections share the memory and the write window.
@Suite(.unit)
struct ShareTests {
    private let value = String(repeating: "x", count: 900_000)

    @Test func `a stalled client delays nobody and stays connected while memory is free`() {
        let harness = CoreHarness { $0.memoryLimitBytes = 1 << 30 }
        let (stalled, other) = (harness.client(timeout: 40_000), harness.client())
        _ = other.create("/a", value)
        for _ in 0..<40 {
            stalled.report(unsent: 300 << 20)
            harness.advance(milliseconds: 250)
            #expect(other.get("/a")?.error == 0)
        }
        #expect(stalled.replies().isEmpty && !stalled.isClosed)
    }

    @Test func `near the limit only the longest stalled clients are dropped`() {
        let harness = CoreHarness { $0.memoryLimitBytes = 1 << 30 }
        let clients = (0..<4).map { _ in harness.client(timeout: 40_000) }
        for step in 0..<80 {
            for client in clients.suffix(1 + step / 20) { client.report(unsent: 100 << 20) }
            harness.advance(milliseconds: 250)
        }
        #expect(clients.map { $0.replies().isEmpty && $0.isClosed } == [false, false, false, true])
    }

    /// A client with a large write, of which it sends only as much as the server reads.
    private final class Sender {
        let client: TestClient
        private var rest: ByteBuffer
        private(set) var errors: [Int32] = []

        init(_ harness: CoreHarness, _ value: String) {
            client = harness.client(timeout: 40_000)
            rest = client.frame(.setData, xid: 1) { $0.writeSet("/", value) }
        }

        func send(leaving count: Int = 0) {
            while true {
                errors += client.replies().filter { $0.xid == 1 }.map(\.error)
                guard client.wantsInput, rest.readableBytes > count else { return }
                client.send(
                    rest.readSlice(length: min(50_000, rest.readableBytes - count)) ?? ByteBuffer())
            }
        }
    }

    private func halfSenders() -> (CoreHarness, [Sender]) {
        let harness = CoreHarness { $0.maximumBufferBytes = 24 << 20 }
        let senders = (0..<50).map { _ in Sender(harness, value) }
        for sender in senders { sender.send(leaving: 300_000) }
        return (harness, senders)
    }

    @Test func `large frames that do not fit at once are slowed down, and all are answered`() {
        let (harness, senders) = halfSenders()
        #expect((18 << 20..<24 << 20).contains(harness.core.bufferedBytes))
        #expect(senders.last?.client.pause == .memory)
        harness.core.checkInvariants()
        for _ in senders { for sender in senders.reversed() { sender.send() } }
        #expect(senders.allSatisfy { $0.errors == [0] } && harness.core.bufferedBytes == 0)
    }

    @Test func `large frames stay within the budget while the disk is stalled`() {
        let (harness, senders) = halfSenders()
        harness.persistsAtOnce = false
        for _ in 0..<30 {
            for sender in senders { sender.send() }
            harness.advance(milliseconds: 250)
        }
        #expect(
            harness.core.bufferedBytes < 30 << 20 && senders.contains { $0.client.pause == .memory }
        )
    }

    @Test func `a large write passes clients that have sent half a frame`() {
        let (harness, senders) = halfSenders()
        let writer = Sender(harness, value)
        writer.send()
        harness.advance(milliseconds: 250)
        writer.send()
        #expect(writer.errors == [0] && harness.core.statistics.backlogsDropped == 0)
        harness.advance(milliseconds: 5000)
        #expect(senders[0].client.replies().isEmpty && senders[0].client.isClosed)
        harness.core.checkInvariants()
    }

    @Test(arguments: [0, 25])
    func `a large write waits for one stall limit behind many stalled senders`(trickle: Int) {
        let harness = CoreHarness { $0.maximumBufferBytes = 24 << 20 }
        let senders = (0..<100).map { _ in Sender(harness, value) }
        let writer = Sender(harness, value)
        for step in 0..<24 {
            for sender in senders where !sender.client.isClosed {
                sender.send(leaving: 400_000 - step * trickle)
            }
            if step >= 8 { writer.send() }
            harness.advance(milliseconds: 250)
        }
        #expect(writer.errors == [0])
        harness.core.checkInvariants()
    }

    @Test func `the length of a frame alone takes no memory`() {
        let harness = CoreHarness()
        harness.client().send(ByteBuffer(integer: Int32(1_000_000)))
        #expect(harness.core.bufferedBytes == 4)
    }

    @Test(arguments: [1, 5000])
    func `connections share the write window, even if one is always scheduled first`(bytes: Int) {
        let harness = CoreHarness {
            ($0.globalOutstandingLimit, $0.writeWindowBytes) = (90, 50_000)
        }
        let clients = (0..<3).map { _ in harness.client() }
        let data = String(value.prefix(bytes))
        harness.persistsAtOnce = false
        for client in clients {
            for _ in 0..<1000 { client.send(.setData) { $0.writeSet("/", data) } }
        }
        var counts = [0, 0, 0]
        for _ in 0..<20 {
            harness.persist()
            for index in counts.indices { counts[index] += clients[index].replies().count }
        }
        #expect(counts[0] < 3 * counts[2], "\(counts)")
    }

    @Test func `a long read does not wait for the write window`() {
        let harness = CoreHarness { $0.writeWindowBytes = 1000 }
        let (writer, reader) = (harness.client(), harness.client())
        harness.persistsAtOnce = false
        writer.send(.setData) { $0.writeSet("/", value) }
        #expect(reader.exists("/" + value.prefix(10_000))?.error == ZooKeeperError.noNode.rawValue)
    }

    @Test(arguments: 0..<8 as Range<UInt64>)
    func `the input queue returns whole frames, however their bytes are split`(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        let frames = (0..<40).map {
            ByteBuffer(repeating: UInt8($0), count: random.below($0 % 3 == 0 ? 200_000 : 50))
        }
        var (stream, queue, taken) = (ByteBuffer(), InputQueue(), [ByteBuffer]())
        for frame in frames {
            stream.writeInteger(Int32(frame.readableBytes))
            stream.writeImmutableBuffer(frame)
        }
        while stream.readableBytes > 0 {
            var part =
                stream.readSlice(length: min(stream.readableBytes, random.below(150_000)))
                ?? ByteBuffer()
            queue.append(&part)
            while case var front = queue.front(),
                let frame = front.readLengthPrefixedSlice(as: Int32.self)
            {
                taken.append(frame)
                queue.removeFirst(4 + frame.readableBytes)
            }
        }
        #expect(taken == frames && queue.isEmpty)
    }
}
