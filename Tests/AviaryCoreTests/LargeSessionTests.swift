import AviaryWire
import TestSupport
import Testing

@testable import AviaryCore

/// Sessions with very many watches or ephemeral nodes.
@Suite(.unit)
struct LargeSessionTests {
    @Test func `abandoned watches are removed in slices and do not fire meanwhile`() {
        let harness = CoreHarness()
        let (watcher, writer) = (harness.client(), harness.client())
        let count = 3 * AbandonedWatches.sliceSize
        for number in 0..<count { _ = watcher.exists("/n\(number)", watch: true) }
        watcher.disconnect()
        #expect(harness.core.watches.count == count && harness.core.connectionCount == 1)

        // It would inherit the watches with the slot.
        let successor = harness.client()
        _ = successor.exists("/n1", watch: true)
        _ = writer.create("/n0")
        #expect(successor.replies().isEmpty)
        #expect(harness.watchedPaths.flatMap(\.watchers).count == 1)

        harness.advance(milliseconds: 2)
        #expect(harness.core.watches.count == count - AbandonedWatches.sliceSize)
        for _ in 0..<2 { harness.advance(milliseconds: 2) }
        #expect(harness.core.watches.count == 1 && harness.core.database.abandonedWatches.isEmpty)
        _ = writer.create("/n1")
        #expect(successor.replies().map(\.xid) == [SpecialXid.notification])
    }

    /// With the small limit, the transaction has no room to list the nodes.
    @Test(arguments: [300, 1 << 20])
    func `a close deletes all ephemeral nodes in one transaction`(transactionBytes: Int) throws {
        let harness = CoreHarness { $0.maximumTransactionBytes = transactionBytes }
        let (owner, other) = (harness.client(), harness.client())
        let parents = ["", "/a", "/a/b"]
        for parent in parents.dropFirst() { _ = other.create(parent) }
        var paths = (0..<60).map { "\(parents[$0 / 4 % 3])/n\($0)" }
        for path in paths { _ = owner.create(path, flags: 1) }
        for index in [59, 30, 0] { _ = other.delete(paths.remove(at: index)) }
        for path in paths { _ = other.exists(path, watch: true) }
        let found = harness.core.tree.find("/a")
        let top = try #require(found)
        #expect(
            harness.core.tree.descendantCount(of: top) == 1 + paths.count { $0.hasPrefix("/a") })
        harness.core.checkInvariants()

        let closed = try #require(owner.ask(.closeSession))
        let events = other.replies()
        #expect(events.count == paths.count && events.allSatisfy { $0.zxid == closed.zxid })
        #expect(harness.core.tree.ephemeralCount == 0)
        #expect(harness.core.tree.descendantCount(of: top) == 1)
        #expect(harness.core.tree.stat(of: top).pzxid == closed.zxid)
        #expect(harness.core.statistics.digestMismatches == 0)
        harness.core.checkInvariants()
    }
}
