import AviaryWire
import NIOCore
import TestSupport
import Testing

@testable import AviaryCore

@Suite(.unit)
struct LookupBatchTests {
    private let harness = CoreHarness()

    private func get(_ path: String, by client: TestClient, xid: Int32 = 1) -> ByteBuffer {
        client.frame(.getData, xid: xid) { $0.writeRead(path, watch: false) }
    }

    private func multi(setting paths: [String], by client: TestClient) -> ByteBuffer {
        client.frame(.multi, xid: 1) { body in
            for path in paths {
                MultiHeader(type: OpCode.setData.rawValue, done: false, error: -1).write(to: &body)
                body.writeSet(path, "x", version: -1)
            }
            MultiHeader.end.write(to: &body)
        }
    }

    private func joined(_ frames: [ByteBuffer]) -> [UInt8] { frames.flatMap(\.readableBytesView) }

    private func batch(_ bytes: [UInt8], from start: Int = 0) -> LookupBatch {
        LookupBatch(bytes.raw, from: start, hasher: harness.core.tree.hasher)
    }

    @Test func `a batch has the paths of the complete frames`() {
        let client = harness.client()
        let whole = joined([
            get("/a", by: client), client.frame(.ping, xid: -2),
            multi(setting: ["/b", "/c"], by: client), client.frame(.getData, xid: 1),
            client.frame(.create, xid: 1) { $0.writeCreate("/d", "", flags: 0) },
        ])
        let found = batch(whole + joined([get("/e", by: client)]).dropLast())
        let paths = ["/a", "/b", "/c", "/d"].map { Array($0.utf8) }
        let expected = paths.map { harness.core.tree.hasher.hash($0.raw) }
        #expect((0..<found.count).map { found.hashes[$0] } == expected)
        #expect(found.end == whole.count)
    }

    @Test func `a batch is bounded in paths and in bytes`() {
        let client = harness.client()
        let many = batch(joined([multi(setting: (0..<100).map { "/\($0)" }, by: client)]))
        #expect(many.count == many.hashes.count)
        let pings = joined((0..<2000).map { _ in client.frame(.ping, xid: -2) })
        #expect(batch(pings).end < LookupBatch.maximumBytes + 12)
        let long = "/" + String(repeating: "x", count: LookupBatch.maximumBytes)
        #expect(batch(joined([get(long, by: client)])).end == 0)
    }

    @Test func `the sets of a long multi are taken a batch at a time`() throws {
        let paths = (0..<100).map { "/\($0)" }
        let bytes = joined([multi(setting: paths, by: harness.client())])
        let hasher = harness.core.tree.hasher
        var operations = MultiBody(JuteReader(bytes.raw))
        var (hashes, counts, end) = ([UInt32](), [Int](), 12)
        for _ in 0..<3 {
            try operations.reader.skip(end - operations.reader.position)
            let found = LookupBatch(setsOf: operations, hasher: hasher)
            hashes += (0..<found.count).map { found.hashes[$0] }
            counts.append(found.count)
            end = found.end
        }
        #expect(counts == [64, 36, 0])
        #expect(hashes == paths.map { Array($0.utf8) }.map { hasher.hash($0.raw) })
    }

    @Test func `damaged requests yield a batch within the input`() {
        var random = SeededRandom(seed: 11)
        let client = harness.client()
        _ = client.create("/a")
        let valid = joined([
            get("/a", by: client), multi(setting: ["/a", "/b"], by: client),
            client.frame(.create, xid: 1) { $0.writeCreate("/a/b", "", flags: 0) },
        ])
        for _ in 0..<20_000 {
            var bytes = valid
            for _ in 0...random.below(4) {
                bytes[random.below(bytes.count)] = UInt8(truncatingIfNeeded: random.next())
            }
            let found = batch(Array(bytes.dropLast(random.below(8))))
            harness.core.tree.prefetch(found)
            #expect(found.end <= bytes.count)
        }
    }

    @Test func `a large tree answers pipelined reads in order, and applies a long multi`() {
        let client = harness.client()
        for number in 0..<LookupBatch.minimumNodes {
            harness.core.database.tree.load(
                path: Array("/\(number)".utf8), data: [], acl: ACL.openToAll, stat: StatPersisted())
        }
        let numbers = (1...300).map { $0 * 200 }
        client.send(
            ByteBuffer(bytes: joined(numbers.map { get("/\($0)", by: client, xid: Int32($0)) })))
        let replies = client.replies()
        #expect(replies.map { Int($0.xid) } == numbers)
        #expect(replies.map { $0.error == 0 } == numbers.map { $0 < LookupBatch.minimumNodes })

        let paths = (0..<1000).map { "/\($0 * 7)" }
        client.send(multi(setting: paths, by: client))
        #expect(client.replies().map(\.error) == [0])
        let versions = paths.map { path in
            harness.core.tree.find(Path(path)).map { harness.core.tree.stat(of: $0).version }
        }
        #expect(versions == paths.map { _ in 1 })
    }
}
