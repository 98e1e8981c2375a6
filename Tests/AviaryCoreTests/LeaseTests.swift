import AviaryWire
import NIOCore
import TestSupport
import Testing

@testable import AviaryCore

/// Input beyond a connection's floor is leased.
@Suite(.unit)
struct LeaseTests {
    private static let poolBytes = 24 << 20
    private let harness = CoreHarness {
        ($0.maximumBufferBytes, $0.maxClientCnxns) = (LeaseTests.poolBytes, 0)
    }
    private let value = String(repeating: "x", count: 900_000)

    private var pool: BufferPool { harness.core.connections.pool }

    /// A client with a large write, of which it sends only as much as the server reads.
    private final class Sender {
        let client: TestClient
        private var rest: ByteBuffer
        private(set) var errors: [Int32] = []

        init(_ harness: CoreHarness, _ value: String, host: ByteString = "127.0.0.1") {
            client = harness.client(timeout: 40_000, host: host)
            rest = client.frame(.setData, xid: 1) { $0.writeSet("/", value) }
        }

        func send(leaving count: Int = 0) {
            while true {
                errors += client.replies().filter { $0.xid == 1 }.map(\.error)
                guard !client.isClosed, client.wantsInput, rest.readableBytes > count else {
                    return
                }
                let length = min(50_000, client.readLimit, rest.readableBytes - count)
                client.send(rest.readSlice(length: length) ?? ByteBuffer())
            }
        }
    }

    private func halfSenders(count: Int = 50) -> [Sender] {
        let senders = (0..<count).map { _ in Sender(harness, value) }
        for sender in senders { sender.send(leaving: 300_000) }
        return senders
    }

    private func report(_ sender: Sender, hasDroppedInput: Bool) {
        var queues = SocketUse.Queues(of: sender.client.id)
        (queues.input, queues.hasDroppedInput) = (BufferFloor.socketBytes, hasDroppedInput)
        harness.core.connections.record(
            SocketUse(socketCount: 100, queues: [queues]), at: harness.now)
    }

    // MARK: Frames

    @Test func `partial frames never hold each other up, and all are answered`() {
        let senders = halfSenders()
        #expect((8 << 20...Self.poolBytes / 2).contains(pool.inputBytes))
        #expect(senders.last?.client.pause == .memory)
        harness.core.checkInvariants()

        for _ in senders { for sender in senders.reversed() { sender.send() } }
        #expect(senders.allSatisfy { $0.errors == [0] })
        #expect(harness.core.bufferedBytes == 0 && pool.inputBytes == 0)
    }

    @Test func `a waiting sender holds only its floor`() throws {
        let last = try #require(halfSenders().last)
        let flow = harness.core.connections[last.client.id.slot].flow
        #expect(flow.input.byteCount == BufferFloor.inputBytes && !last.client.wantsInput)
    }

    @Test(arguments: [(BufferFloor.inputBytes - 1, false), (BufferFloor.inputBytes, true)])
    func `a frame is leased only once its sender has filled the floor`(sent: Int, isLeased: Bool) {
        var start = ByteBuffer(integer: Int32(1_000_000))
        start.writeRepeatingByte(0, count: sent - 4)
        harness.client().send(start)
        #expect((pool.inputBytes > 0) == isLeased && harness.core.bufferedBytes == sent)
    }

    @Test func `a frame that is larger than the pool is answered`() {
        let small = CoreHarness { $0.maximumBufferBytes = 400_000 }
        let senders = (0..<3).map { _ in Sender(small, value) }
        for sender in senders { sender.send(leaving: 1) }
        for _ in senders { for sender in senders { sender.send() } }
        #expect(senders.allSatisfy { $0.errors == [0] })
    }

    @Test func `large frames stay within the pool while the disk is stalled`() {
        let senders = halfSenders()
        harness.persistsAtOnce = false
        for _ in 0..<30 {
            for sender in senders { sender.send() }
            harness.advance(milliseconds: 250)
        }
        #expect(harness.core.bufferedBytes < Self.poolBytes)
        #expect(senders.contains { $0.client.pause == .memory })
    }

    @Test func `input leaves replies their part of the pool`() {
        let reader = harness.client()
        _ = reader.create("/a", value)
        _ = halfSenders()
        #expect(reader.get("/a")?.error == 0)
    }

    @Test func `slow uploaders take turns, and none is dropped`() {
        let senders = (0..<30).map { _ in Sender(harness, value) }
        var left = [Int](repeating: value.count, count: senders.count)
        for _ in 0..<140 {
            // 100 kB a second, while the server reads.
            for (index, sender) in senders.enumerated() {
                if sender.client.wantsInput { left[index] = max(0, left[index] - 25_000) }
                sender.send(leaving: left[index])
            }
            harness.advance(milliseconds: 250)
        }
        #expect(senders.allSatisfy { $0.errors == [0] })
        #expect(harness.core.statistics.backlogsDropped == 0)
    }

    // MARK: Stalled senders

    @Test func `stalled senders delay no small request`() {
        _ = halfSenders()
        #expect(harness.client().create("/a", String(value.prefix(3000)))?.error == 0)
    }

    @Test func `a stalled sender keeps its lease while nobody waits`() {
        let senders = halfSenders(count: 3)
        for _ in 0..<40 { harness.advance(milliseconds: 250) }
        for sender in senders { sender.send() }
        #expect(senders.allSatisfy { $0.errors == [0] })
    }

    @Test(arguments: [0, 25])
    func `a large write waits less than the stall limit behind many stalled senders`(trickle: Int) {
        let senders = halfSenders(count: 100)
        let writer = Sender(harness, value)
        for step in 0..<20 {
            for sender in senders { sender.send(leaving: 300_000 - step * trickle) }
            writer.send()
            harness.advance(milliseconds: 250)
        }
        #expect(writer.errors == [0] && senders[0].client.isClosed)
        harness.core.checkInvariants()
    }

    @Test func `the stalled senders of one address do not delay another address`() {
        _ = halfSenders()
        let writer = Sender(harness, value, host: "127.0.0.2")
        writer.send()
        #expect(writer.errors == [0] && harness.core.statistics.backlogsDropped == 0)
        harness.core.checkInvariants()
    }

    @Test func `waiting for a lease renews no session`() {
        _ = halfSenders(count: 200)
        for _ in 0..<170 { harness.advance(milliseconds: 250) }
        #expect(harness.core.sessionCount < 100)
    }

    @Test func `a pause of the server does not count against its senders`() {
        let senders = halfSenders()
        harness.advance(milliseconds: 10_000)
        for _ in senders { for sender in senders { sender.send() } }
        #expect(senders.allSatisfy { $0.errors == [0] })
    }

    @Test(arguments: [true, false])
    func `a sender has time to send again what the kernel dropped while it waited`(hasDropped: Bool)
        throws
    {
        let senders = halfSenders(count: 100)
        let late = try #require(senders.last)
        report(late, hasDroppedInput: hasDropped)

        // It waits 3 s for its lease, and is then silent for 6 s, while others wait in turn.
        for _ in 0..<12 { harness.advance(milliseconds: 250) }
        senders[0].send()
        senders[1].send()
        late.send(leaving: 800_000)
        #expect(harness.core.connections[late.client.id.slot].flow.hasLeasedFrame)
        for _ in 0..<24 { harness.advance(milliseconds: 250) }
        #expect(late.client.replies().isEmpty && late.client.isClosed != hasDropped)

        // Its excuse does not last.
        for _ in 0..<8 { harness.advance(milliseconds: 250) }
        #expect(late.client.replies().isEmpty && late.client.isClosed)
    }

    @Test(arguments: [0, 10, 20])
    func `a sender has the usual time once its dropped input has arrived`(silentSteps: Int) throws {
        let senders = halfSenders(count: 100)
        let late = try #require(senders.last)
        report(late, hasDroppedInput: true)

        // A wait of 3.5 s would excuse it until 7.5 s after its lease.
        for _ in 0..<14 { harness.advance(milliseconds: 250) }
        senders[0].send()
        senders[1].send()
        late.send(leaving: 800_000)
        for _ in 0..<silentSteps { harness.advance(milliseconds: 250) }
        report(late, hasDroppedInput: false)

        for _ in 0..<15 { harness.advance(milliseconds: 250) }
        #expect(late.client.replies().isEmpty && !late.client.isClosed)
        for _ in 0..<2 { harness.advance(milliseconds: 250) }
        #expect(late.client.replies().isEmpty && late.client.isClosed)
    }

    // MARK: Long reads

    @Test func `any number of light writers leave a newcomer its long reads`() {
        let data = String(value.prefix(3000))
        for _ in 0..<300 { _ = harness.client(timeout: 40_000).set("/", data) }
        #expect(pool.inputBytes == 0 && harness.client().readLimit >= LongRead.byteCount)
    }

    @Test func `long reads end before waiting requests take the room of large frames`() {
        let clients = (0..<300).map { _ in harness.client(timeout: 40_000) }
        let newcomer = harness.client()
        harness.persistsAtOnce = false
        for client in clients {
            var requests = ByteBuffer()
            for xid in 1...Int32(200) {
                requests.writeImmutableBuffer(
                    client.frame(.setData, xid: xid) {
                        $0.writeSet("/", String(value.prefix(1000)))
                    })
            }
            while case let length = min(
                client.readLimit, LongRead.byteCount, requests.readableBytes),
                length > 0
            {
                client.send(requests.readSlice(length: length) ?? ByteBuffer())
            }
        }
        let share = Self.poolBytes / 8 * 3
        #expect((share...share + LongRead.byteCount).contains(pool.inputBytes))
        #expect(newcomer.readLimit == BufferFloor.inputBytes)
        harness.core.checkInvariants()
    }
}
