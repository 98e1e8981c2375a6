import AviaryWire
import NIOCore
import TestSupport
import Testing

@testable import AviaryCore

/// Requests that restore more watches than one step may set.
@Suite(.unit)
struct SetWatchesTests {
    private static let pathBytes = 1000
    /// A persistent watch counts twice, unless it is recursive.
    private static let watchCount = 800
    private let harness = CoreHarness()

    /// Several slices, of which some end within a list. The data watches have missed a delete.
    private func frame(for client: TestClient, cuttingOff cut: Int = 0) -> ByteBuffer {
        func paths(_ name: String) -> [Path] {
            let padding = String(repeating: name, count: Self.pathBytes)
            return (0..<200).map { Path(Array("/\(padding)\($0)".utf8)) }
        }
        let request = SetWatchesRequest(
            relativeZxid: .zero, data: paths("d"), exist: paths("e"), child: [],
            persistent: SetWatchesRequest.Persistent(plain: paths("p"), recursive: paths("r")))
        return client.frame(.setWatches2, xid: -8) {
            request.write(to: &$0)
            $0.moveWriterIndex(to: $0.writerIndex - cut)
        }
    }

    @Test func `each turn sets one slice, and later requests wait for the last`() {
        let client = harness.client()
        client.send(frame(for: client))
        var counts = [harness.core.watches.count]
        for _ in 0..<2 {
            client.send(.exists) { $0.writeRead("/", watch: false) }
            counts.append(harness.core.watches.count)
        }
        let perSlice = SetWatchesCursor.sliceBytes / Self.pathBytes
        #expect(counts[0] == 0 && counts[1] > 0 && (1...perSlice).contains(counts[2] - counts[1]))
        let replies = client.replies()
        #expect(replies.map(\.xid) == Array(repeating: -1, count: 200) + [-8, 1, 2])
        #expect(Set(replies.compactMap { $0.event?.path }).count == 200)
        #expect(harness.core.watches.count == Self.watchCount)
    }

    @Test func `a client that waits long for its slices gets a ping reply`() {
        let client = harness.client(timeout: 10_000)
        client.send(frame(for: client))
        harness.advance(milliseconds: 2000)
        let xids: [Int32] = client.replies().map(\.xid).filter { $0 != -1 }
        #expect(xids == [SpecialXid.ping, -8])
    }

    @Test func `a truncated setWatches fails without affecting the next one`() {
        let client = harness.client()
        client.send(frame(for: client, cuttingOff: 10))
        #expect(client.replies().last?.error == ZooKeeperError.marshallingError.rawValue)
        client.send(frame(for: client))
        #expect(client.replies().map(\.error) == Array(repeating: 0, count: 201))
        #expect(harness.core.watches.count == Self.watchCount)
    }

    @Test func `a setWatches queued behind a write sets all its watches in one step`() {
        let client = harness.client()
        harness.persistsAtOnce = false
        client.send(.create) { $0.writeCreate("/a") }
        client.send(frame(for: client))
        #expect(harness.core.watches.count == 0)
        harness.persist()
        #expect(harness.core.watches.count == Self.watchCount)
        #expect(client.replies().map(\.xid) == [1] + Array(repeating: -1, count: 200) + [-8])
    }
}
