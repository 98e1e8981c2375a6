import AviaryWire
import NIOCore
import TestSupport
import Testing

@testable import AviaryCore

/// Cached listings and parents' paths. `checkInvariants` compares both with the nodes.
@Suite(.unit)
struct TreeCacheTests {
    private static func parent(_ number: Int) -> String {
        "/a-path-of-more-than-32-bytes-\(number)xx"
    }

    private func names(in reply: TestClient.Reply?) throws -> [String] {
        let body = try #require(reply).body
        var reader = JuteReader(body.raw)
        var names: [String] = []
        for _ in 0..<(try reader.readInt()) {
            names.append(String(decoding: try reader.readBuffer() ?? [], as: UTF8.self))
        }
        return names
    }

    private func fill(_ parent: String, children: Int = 100, _ client: TestClient) {
        _ = client.create(parent)
        for number in 0..<children { _ = client.create("\(parent)/child-\(1000 + number)") }
    }

    @Test(arguments: [(1, 0), (2, 0), (3, 400_000), (4, 300_000)] as [(UInt64, Int)])
    func `a listing has the oldest child first, whatever is cached`(seed: UInt64, limit: Int) throws
    {
        var random = SeededRandom(seed: seed)
        let harness = CoreHarness { $0.memoryLimitBytes = limit }
        let client = harness.client()
        var model = [[String]](repeating: [], count: 4)
        var largestCache = 0
        for round in 0..<3000 {
            let which = random.below(model.count)
            let parent = Self.parent(which)
            switch random.below(100) {
            case 0..<55:
                let name = String(repeating: "c", count: random.below(40)) + "\(round)"
                if model[which].isEmpty { _ = client.create(parent) }
                if client.create("\(parent)/\(name)")?.error == 0 {
                    model[which].append(name)
                }
            case 55..<75 where !model[which].isEmpty:
                let name = model[which].remove(at: random.below(model[which].count))
                #expect(client.delete("\(parent)/\(name)")?.error == 0)
                #expect(client.get("\(parent)/\(name)")?.error == ZooKeeperError.noNode.rawValue)
            case 75:
                // Other parents then reuse the ids.
                for name in exchange(&model[which], with: []) {
                    _ = client.delete("\(parent)/\(name)")
                }
                _ = client.delete(parent)
            default:
                if !model[which].isEmpty {
                    #expect(try names(in: client.children(parent)) == model[which])
                }
            }
            largestCache = max(largestCache, harness.core.tree.listings.byteCount)
            if round % 50 == 0 { harness.core.checkInvariants() }
        }
        #expect(largestCache > 1000)
    }

    @Test func `a listing is cached only on its second read`() {
        let harness = CoreHarness()
        let client = harness.client()
        fill("/p", client)
        _ = client.children("/p")
        #expect(harness.core.tree.cacheBytes < 200)
        _ = client.children("/p")
        #expect(harness.core.tree.cacheBytes > 1400)
    }

    @Test func `a multi with names out of order keeps the cached listing`() throws {
        let harness = CoreHarness()
        let client = harness.client()
        fill("/p", client)
        for _ in 0..<2 { _ = client.children("/p") }
        _ = client.ask(.multi) { body in
            for name in ["zz", "a", "mmm"] {
                MultiHeader(type: OpCode.create.rawValue, done: false, error: -1).write(to: &body)
                body.writeCreate("/p/\(name)")
            }
            MultiHeader.end.write(to: &body)
        }
        #expect(harness.core.tree.cacheBytes > 1400)
        #expect(try names(in: client.children("/p")).suffix(4) == ["child-1099", "a", "mmm", "zz"])
        harness.core.checkInvariants()
    }

    @Test func `cached listings are evicted when the tree grows or the limit drops`() {
        let harness = CoreHarness { $0.memoryLimitBytes = 1_000_000 }
        let client = harness.client()
        for number in 0..<4 {
            fill(Self.parent(number), client)
            for _ in 0..<2 { _ = client.children(Self.parent(number)) }
        }
        #expect(harness.core.tree.cacheBytes > 4 * 1400)
        harness.core.limitMemory(to: 330_000, into: &harness.effects)
        #expect((1400..<4 * 1400).contains(harness.core.tree.cacheBytes))
        let share = harness.core.treeLimit?.bytes ?? 0
        for number in 0..<1000 where client.create("/n\(number)")?.error != 0 { break }
        #expect(harness.core.tree.memoryBytes > share - 200)
        #expect(harness.core.tree.listings.byteCount == 0)
        harness.core.checkInvariants()
    }

    @Test func `a full cache replaces listings that are no longer used`() {
        var cache = ListingCache()
        let names = [UInt8](repeating: 0, count: 1000)
        for parents in [0..<UInt32(8), 8..<11] {
            for _ in 0..<20 {
                for parent in parents {
                    cache.note(names.raw, of: NodeID(parent), limitBytes: 5000)
                }
            }
            #expect(cache.byteCount <= 5000)
        }
        var reply = ByteBuffer()
        for parent in 8..<UInt32(11) { _ = cache.write(of: NodeID(parent), to: &reply) }
        #expect(reply.readableBytes == 3000)
    }

    @Test func `repeated deletes evict a cached listing that is not read`() {
        let harness = CoreHarness()
        let client = harness.client()
        fill("/p", client)
        for _ in 0..<2 { _ = client.children("/p") }
        // These names are far from both ends: each search covers two thirds of the listing.
        for number in 0..<3 { _ = client.delete("/p/child-\(1070 - number)") }
        #expect(harness.core.tree.cacheBytes > 1400)
        _ = client.delete("/p/child-1067")
        #expect(harness.core.tree.cacheBytes == 0)
    }

    @Test(arguments: [Array(1001..<1021), Array((1079..<1099).reversed())])
    func `deletes near either end keep a listing cached`(deleted: [Int]) throws {
        let harness = CoreHarness()
        let client = harness.client()
        fill("/p", client)
        for _ in 0..<2 { _ = client.children("/p") }
        for number in deleted { _ = client.delete("/p/child-\(number)") }
        #expect(harness.core.tree.cacheBytes > 1400)
        let rest = (1000..<1100).filter { !deleted.contains($0) }.map { "child-\($0)" }
        #expect(try names(in: client.children("/p")) == rest)
    }

    @Test func `a session's end removes its nodes from a listing`() throws {
        let harness = CoreHarness()
        let (client, owner) = (harness.client(), harness.client())
        fill("/p", client)
        let before = try names(in: client.children("/p"))
        for name in ["x", "y"] { _ = owner.create("/p/\(name)", flags: 1) }
        #expect(try names(in: client.children("/p")) == before + ["x", "y"])
        owner.send(.closeSession)
        #expect(try names(in: client.children("/p")) == before)
    }

    @Test func `a hash collision does not resolve a path to the wrong node`() throws {
        let harness = CoreHarness()
        let client = harness.client()
        fill(Self.parent(1), client)
        #expect(harness.core.tree.parentPaths.count == 1)
        for suffix in ["", "/child-1007"] {
            let real = Array((Self.parent(1) + suffix).utf8)
            let hash = harness.core.tree.hasher.hash(real.raw)
            for parent in [Self.parent(1), Self.parent(2), Self.parent(11), "/x" + Self.parent(1)] {
                let path = Array((parent + suffix).utf8)
                let found = harness.core.tree.find(path.raw, hash: hash)
                #expect((found != nil) == (path == real), "\(parent)")
            }
        }
    }

    @Test func `parents' paths stay within their limit, and give their memory back`() {
        var paths = ParentPaths()
        let path = [UInt8](repeating: 7, count: 1 << 16)
        for id in 0..<UInt32(100) { paths.offer(path.raw, of: NodeID(id), numChildren: .max) }
        #expect(paths.count == 63)
        #expect(paths.byteCount <= ParentPaths.maximumBytes)
        for id in 1..<UInt32(100) { paths.remove(NodeID(id)) }
        let answers = [
            paths.confirms(path.raw, of: NodeID(0)), paths.confirms(path.raw, of: NodeID(1)),
        ]
        #expect(answers == [true, nil])
        #expect(paths.byteCount < 3 * path.count)
    }
}
