import AviaryWire
import NIOCore
import TestSupport
import Testing

@testable import AviaryCore

@Suite(.unit)
struct MemoryShortageTests {
    private static let limit = 1_600_000
    private let harness = CoreHarness()
    private var use: MemoryUse { harness.core.memoryUse(processBytes: nil, oldTrees: []) }

    @discardableResult
    private func measure(_ bytes: Int, _ oldTrees: [OldTree] = []) -> MemoryRemedies {
        harness.core.limitMemory(
            to: Self.limit, usedBytes: bytes, oldTrees: oldTrees, into: &harness.effects)
    }

    private func watcher(of count: Int, named name: String) -> TestClient {
        let client = harness.client()
        for number in 0..<count { _ = client.exists("/\(name)-\(number)", watch: true) }
        return client
    }

    private func isClosed(_ client: TestClient) -> Bool {
        _ = client.replies()
        return client.isClosed
    }

    /// An old tree that keeps about 200 kB.
    private func oldTree(for reader: OldTree.Reader) -> OldTree {
        let (client, value) = (harness.client(), String(repeating: "x", count: 200_000))
        _ = client.create("/large", value)
        let snapshot = harness.core.tree.snapshot
        for _ in 0..<3 { _ = client.set("/large", value) }
        return OldTree(snapshot, for: reader)
    }

    @Test func `watches that fire or lose their connection are refunded in full`() {
        let clients = (0..<6).map { watcher(of: 10 * $0, named: "shared") }
        #expect(use.watches > 50 * 136)
        for number in 0..<25 { _ = clients[0].create("/shared-\(2 * number)") }
        for client in clients { client.disconnect() }
        #expect(use.watches == 0)
        #expect(clients.allSatisfy { harness.core.database.watches.memory[$0.id.slot] == 0 })
    }

    @Test func `a watch leak closes only its client, and leaves the tree's limit alone`() {
        let (modest, leaker) = (watcher(of: 700, named: "a"), watcher(of: 6700, named: "b"))
        measure(1_300_000)
        #expect(!isClosed(leaker))
        measure(1_410_000)
        #expect(harness.core.treeLimit?.bytes == harness.core.memoryBudget.treeBytes)
        #expect(isClosed(leaker))
        leaker.disconnect()
        for _ in 0..<5 { harness.advance(milliseconds: 5) }
        // The allocator has not returned the memory yet.
        measure(1_410_000)
        #expect(!isClosed(modest) && harness.client().create("/node")?.error == 0)
    }

    @Test func `a full tree closes nobody, and keeps the whole reserve for locks`() {
        let client = watcher(of: 300, named: "a")
        measure(1_480_000)
        #expect(client.create("/node")?.error == ZooKeeperError.systemError.rawValue)
        #expect((0..<30).allSatisfy { client.create("/lock-\($0)", flags: 1)?.error == 0 })
        #expect(!isClosed(harness.client()))
    }

    @Test func `equal holders stay while new sessions are refused, and go before the limit`() throws
    {
        let clients = (0..<10).map { watcher(of: 600, named: "c\($0)") }
        measure(1_420_000)
        #expect(clients.count(where: isClosed) == 0)
        #expect(isClosed(harness.client()))
        let resumed = try #require(harness.connect())
        resumed.shake(session: SessionID(99))
        #expect(resumed.connectResponse() != nil)
        measure(1_490_000)
        #expect(clients.count(where: isClosed) == 1)
    }

    @Test func `a value that is overwritten repeatedly counts once for an old tree`() {
        _ = harness.client().create("/other", String(repeating: "x", count: 900_000))
        let old = oldTree(for: .export)
        #expect(
            (200_000...210_000).contains(
                harness.core.memoryUse(processBytes: nil, oldTrees: [old, old]).oldTrees))
    }

    @Test func `exports end before a connection is closed`() {
        let (old, client) = (oldTree(for: .export), watcher(of: 1500, named: "a"))
        #expect(measure(1_300_000, [old]).endedReaders.isEmpty)
        #expect(measure(1_420_000, [old]).endedReaders == [.export])
        #expect(!isClosed(client))
    }

    @Test func `a snapshot is hurried first and cancelled last, but a learner's is never ended`() {
        var old = oldTree(for: .snapshot)
        #expect(!measure(600_000, [old]).hurriesSnapshots)
        #expect(measure(1_300_000, [old]).hurriesSnapshots)
        #expect(measure(1_420_000, [old]).endedReaders.isEmpty)
        #expect(measure(1_480_000, [old]).endedReaders == [.snapshot])
        old.reader = .learner
        #expect(measure(1_590_000, [old]).endedReaders.isEmpty)
    }

    @Test func `a multiRead that fits the buffers waits until another client has freed them`() {
        let harness = CoreHarness {
            ($0.maximumListingBytes, $0.maximumBufferBytes) = (1000, 100_000)
        }
        let (client, slow) = (harness.keeperClient(), harness.client())
        let paths = (0..<70).map { "/row-\($0)" }
        for path in paths { _ = client.create(path, String(repeating: "x", count: 900)) }
        slow.report(unsent: 50_000)
        #expect(client.ask(.multi(paths.map { .read(.getData, $0) }, as: .multiRead)) == nil)
        #expect(client.pause == .memory)
        harness.core.checkInvariants()
        slow.report(hasProgressed: true)
        #expect(client.replies().map(\.error) == [0])
    }
}
