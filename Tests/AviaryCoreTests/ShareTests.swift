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
            while case var front = queue.bytes,
                let frame = front.readLengthPrefixedSlice(as: Int32.self)
            {
                taken.append(frame)
                queue.removeFirst(4 + frame.readableBytes)
            }
        }
        #expect(taken == frames && queue.isEmpty)
    }
}
