import AviaryWire
import NIOCore
import TestSupport
import Testing

@testable import AviaryCore

/// Work that grows with the data is spread over many steps.
@Suite(.unit)
struct SlicedWorkTests {
    @Test func `sessions expire in slices, each after the commit of the last`() {
        let harness = CoreHarness()
        for _ in 0..<4 {
            let client = harness.client()
            for _ in 0..<SessionLifecycle.expirySliceWork / 2 { _ = client.create("/e", flags: 3) }
        }
        harness.persistsAtOnce = false
        harness.advance(milliseconds: 12_000)
        harness.advance(milliseconds: 100)
        #expect(harness.core.statistics.sessionsExpired == 2)
        harness.persist()
        harness.advance(milliseconds: 1)
        harness.persist()
        #expect(harness.core.sessionCount == 0 && harness.core.tree.ephemeralCount == 0)
    }

    @Test func `a session that is renewed while queued for expiry does not expire`() throws {
        let harness = CoreHarness()
        var clients = [try #require(harness.connect()), try #require(harness.connect())]
        for client in clients {
            client.shake()
            _ = client.connectResponse()
        }

        // Sessions that are due together expire in the order of their ids.
        clients.sort { $0.session < $1.session }
        let (large, late) = (clients[0], clients[1])
        for _ in 0..<SessionLifecycle.expirySliceWork { _ = large.create("/e", flags: 3) }
        harness.advance(milliseconds: 12_000)
        _ = late.exists("/")
        harness.advance(milliseconds: 1)
        #expect(harness.core.sessionCount == 1)
        harness.advance(milliseconds: 12_000)
        #expect(harness.core.sessionCount == 0)
    }

    @Test func `the reaper scans a large tree in slices`() {
        var tree = DataTree(hashSeed: 42, extendedTypes: true)
        for number in 0..<ContainerReaper.slotsPerSlice {
            tree.load(
                path: Array("/n\(number)".utf8), data: nil, acl: ACL.openToAll,
                stat: StatPersisted())
        }
        var stat = StatPersisted()
        stat.owner = .ttl(milliseconds: 1)
        tree.load(path: Array("/old".utf8), data: nil, acl: ACL.openToAll, stat: stat)
        let harness = CoreHarness(tree: tree)
        harness.advance(milliseconds: 60_000)
        #expect(harness.core.tree.find("/old") != nil)
        harness.advance(milliseconds: 1)
        #expect(harness.core.tree.find("/old") == nil)
    }

    @Test func `the reaper deletes in slices, each after the commit of the last`() {
        var tree = DataTree(hashSeed: 42, extendedTypes: true)
        var stat = StatPersisted()
        stat.owner = .ttl(milliseconds: 1)
        for number in 0..<1000 {
            tree.load(path: Array("/n\(number)".utf8), data: nil, acl: ACL.openToAll, stat: stat)
        }
        let harness = CoreHarness({ $0.maximumContainersPerMinute = 6_000_000 }, tree: tree)
        harness.persistsAtOnce = false
        harness.advance(milliseconds: 60_000)
        let slice = harness.core.outstandingCount
        harness.advance(milliseconds: 10)
        #expect(slice < 1000 && harness.core.outstandingCount == slice)
        harness.persist()
        #expect(harness.core.deadline >= harness.now.monotonicMilliseconds)
        harness.advance(milliseconds: 1)
        #expect(harness.core.outstandingCount == 1000 - slice)
    }

    @Test func `the watches of many closed connections are removed in slices`() {
        let harness = CoreHarness()
        let clients = (0..<8).map { _ in harness.client() }
        let each = AbandonedWatches.sliceSize / 4
        for client in clients {
            for number in 0..<each { _ = client.exists("/n\(number)", watch: true) }
        }
        #expect(harness.core.watchedPaths(from: 0).paths.count < each)
        #expect(harness.watchedPaths.map(\.watchers.count) == Array(repeating: 8, count: each))
        for client in clients { client.disconnect() }
        #expect(harness.core.watches.count == 4 * each)
        harness.advance(milliseconds: 1)
        #expect(harness.core.watches.isEmpty)
    }

    @Test func `the summary of watches follows every change`() {
        let harness = CoreHarness()
        var clients = (0..<3).map { _ in harness.client() }
        var random = SeededRandom(seed: 1)
        for _ in 0..<500 {
            let (index, path) = (random.below(3), "/n\(random.below(4))")
            let client = clients[index]
            switch random.below(7) {
            case 0: _ = client.exists(path, watch: true)
            case 1: _ = client.children(path, watch: true)
            case 2: _ = client.create(path)
            case 3: _ = client.delete(path)
            case 4, 5:
                _ = client.ask(random.below(2) == 0 ? .addWatch : .removeWatches) {
                    $0.writeText(path)
                    $0.writeInteger(Int32(random.below(5)))
                }
            default:
                client.disconnect()
                clients[index] = harness.client()
            }
            let data = harness.watchedPaths.map { $0.watchers.filter(\.modes.coversData) }
            let counted = WatchSummary(
                connections: Set(data.joined().map(\.session)).count,
                paths: data.count { !$0.isEmpty }, watches: data.joined().count)
            #expect(harness.core.watches.summary == counted)
        }
    }
}
