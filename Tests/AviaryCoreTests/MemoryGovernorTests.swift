import AviaryWire
import TestSupport
import Testing

@testable import AviaryCore

/// The rules for a shortage whose effect is too small or too rare for `MemorySimulationTests` to show.
@Suite(.unit)
struct MemoryGovernorTests {
    private let harness = GovernorHarness()

    /// Closes session 1 for watches of 300,000 bytes.
    private func evict() {
        let use = MemoryUse(process: 1_410_000, watches: 300_000)
        #expect(harness.review(use, watchBytes: [300_000]).remedies.closed.count == 1)
    }

    private func treeLimit(_ use: MemoryUse) -> Int { harness.review(use).limits.treeBytes }

    // MARK: Released memory

    @Test func `released memory that the system has got back is not room twice`() {
        harness.review(MemoryUse(process: 1_400_000, watches: 300_000))
        harness.review(MemoryUse(process: 1_100_000))
        #expect(harness.governor.measured?.lastingSpareBytes() == 300_000)
    }

    /// The allocator may put new watches on pages that an earlier trim has returned, and leave others free.
    @Test(arguments: [(1_110_000, 0), (1_410_000, 1)])
    func `a watcher does not pay for released memory that it has not reused`(
        trimmedBytes: Int, closedCount: Int
    ) {
        harness.review(MemoryUse(process: 1_100_000, watches: 300_000))
        harness.review(MemoryUse(process: 1_100_000))
        let use = MemoryUse(process: 1_410_000, watches: 310_000)
        let remedies = harness.review(use, watchBytes: [310_000], trimmedBytes: trimmedBytes)
            .remedies
        #expect(remedies.closed.count == closedCount)
        #expect((harness.refusal(of: 1, clientBytes: 310_000) == nil) == (closedCount == 0))
    }

    @Test func `a watcher does not pay for the pages of deleted nodes`() {
        harness.review(MemoryUse(process: 1_100_000, tree: 300_000))
        let use = MemoryUse(process: 1_410_000, watches: 310_000)
        let remedies = harness.review(use, watchBytes: [310_000], trimmedBytes: 1_110_000).remedies
        #expect(remedies.closed.isEmpty)
    }

    @Test(arguments: [(25_000, 1), (25_001, 2)])
    func `an urgent trim is repeated only when it could return more`(growth: Int, trimCount: Int) {
        evict()
        let use = MemoryUse(process: 1_410_000 + growth, watches: 300_000)
        harness.review(use, watchBytes: [300_000])
        #expect(harness.urgentTrimCount == trimCount)
    }

    @Test func `the core's lock is not held for a trim in a shortage that closes nobody`() {
        harness.review(MemoryUse(process: 1_500_000, buffers: 600_000))
        harness.review(MemoryUse(process: 1_525_000))
        #expect(harness.urgentTrimCount == 0)
    }

    @Test func `the periodic trim needs a high use, and much of it unexplained`() {
        let uses = [(1_200_001, 1_000_000), (1_200_000, 900_000), (1_300_000, 1_100_000)].map {
            MemoryUse(process: $0, tree: $1)
        }
        #expect(uses.map(MemoryThresholds(limit: 1_600_000).callForTrim) == [true, false, false])
    }

    // MARK: Remedies

    @Test(arguments: [(200_000, 0), (0, 200_000)])
    func `memory that is on its way out costs nobody a connection`(watches: Int, oldTree: Int) {
        let use = MemoryUse(
            process: 1_410_000, watches: 300_000 + watches, oldTreesByReader: [.ending: oldTree])
        let remedies = harness.review(use, watchBytes: [300_000], leavingBytes: watches).remedies
        #expect(remedies.closed.isEmpty)
    }

    @Test(arguments: [(24_999, []), (25_000, [.export])] as [(Int, [OldTree.Reader])])
    func `an export is not ended for too little`(bytes: Int, ended: [OldTree.Reader]) {
        let use = MemoryUse(
            process: 1_440_000, connections: 200_000, oldTreesByReader: [.export: bytes])
        #expect(harness.review(use).remedies.endedReaders == ended)
    }

    @Test(arguments: [(24_999, 0), (25_000, 1)])
    func `the only watcher is not closed for too little`(bytes: Int, closedCount: Int) {
        let use = MemoryUse(process: 1_440_000, connections: 200_000, watches: bytes)
        #expect(harness.review(use, watchBytes: [bytes]).remedies.closed.count == closedCount)
    }

    @Test func `equal watchers together keep a thirty-second of the limit`() {
        let use = MemoryUse(process: 1_490_000, connections: 200_000, watches: 60_000)
        let remedies = harness.review(use, watchBytes: Array(repeating: 10_000, count: 6)).remedies
        #expect(remedies.closed.count == 1)
    }

    @Test func `a snapshot is cancelled before the last resort`() {
        let use = MemoryUse(
            process: 1_530_000, buffers: 400_000, oldTreesByReader: [.snapshot: 200_000])
        let remedies = harness.review(use, watchBytes: [0], ownBytes: 400_000).remedies
        #expect(remedies.endedReaders == [.snapshot] && remedies.closed.isEmpty)
    }

    @Test func `the last resort leaves the connections their share`() {
        let use = MemoryUse(process: 1_590_000, connections: 120_000)
        let remedies = harness.review(use, watchBytes: [0, 0, 0, 0], ownBytes: 30_000).remedies
        #expect(remedies.closed.count == 1)
    }

    // MARK: Sessions

    @Test func `a session is admitted into the room that a remedy is making`() {
        evict()
        #expect(harness.refusal(of: 0, clientBytes: 308_192) == nil)
    }

    @Test func `what a remedy has freed is not room twice`() {
        let use = MemoryUse(process: 1_440_000, connections: 200_000, watches: 30_000)
        harness.review(use, watchBytes: [30_000])
        #expect(harness.refusal(of: 0, clientBytes: 200_000) == .outOfMemory)
    }

    @Test func `beside a full tree, sessions resume beyond the clients' share`() {
        harness.review(MemoryUse(process: 1_490_000, connections: 100_000))
        #expect(harness.refusal(of: 0, clientBytes: 108_192) == .outOfMemory)
        #expect(harness.refusal(of: 1, clientBytes: 108_192) == nil)
    }

    @Test func `sockets take their part of the margin for growing connections`() {
        harness.review(MemoryUse(process: 1_000_000, sockets: SocketUse(socketCount: 30)))
        #expect(harness.governor.measured?.margin(forGrowthBy: 900_000) == 150_000 - 30 * 4096)
    }

    @Test func `a session that is evicted again needs more than the estimates have missed`() {
        evict()
        harness.review(MemoryUse(process: 1_100_000))
        #expect(harness.refusal(of: 1, clientBytes: 0) == nil)
        evict()
        harness.review(MemoryUse(process: 1_110_000))
        #expect(
            harness.refusal(of: 1, clientBytes: 0)
                == .noRoomForWatches(SessionID(1), bytes: 300_000 + 10_000 + 25_000))
    }

    @Test(arguments: [(99_999, true), (100_000, false)] as [(Int64, Bool)])
    func `an eviction lapses after ten session timeouts`(milliseconds: Int64, isRefused: Bool) {
        evict()
        harness.now.monotonicMilliseconds += milliseconds
        harness.review(MemoryUse(process: 1_110_000))
        #expect((harness.refusal(of: 1, clientBytes: 0) != nil) == isRefused)
    }

    // MARK: Limits

    @Test(arguments: [(400_000, 900_000), (1_300_000, 200_000), (1_450_000, 100_000)])
    func `buffers get most of the free memory, and at least their share`(used: Int, limit: Int) {
        #expect(harness.review(MemoryUse(process: used)).limits.bufferBytes == limit)
    }

    @Test func `buffers leave room for the floors of sockets, whether those are empty or full`() {
        var full = SocketUse.Queues(of: nil)
        full.input = BufferFloor.socketBytes
        let limits = [0, 4, 10].map { count in
            let sockets = SocketUse(socketCount: 10, queues: Array(repeating: full, count: count))
            return harness.review(MemoryUse(process: 500_000, sockets: sockets)).limits.bufferBytes
        }
        #expect(Set(limits).count == 1)
    }

    @Test(arguments: [(0, 300_000), (40_000, 260_000), (900_000, 150_000)])
    func `buffers leave room for the growth of connections, up to its margin`(
        growth: Int, limit: Int
    ) {
        let use = MemoryUse(process: 1_200_000, connectionGrowth: growth)
        #expect(harness.review(use).limits.bufferBytes == limit)
    }

    @Test func `a tree grows back into its holes in steps, despite noise`() {
        #expect(treeLimit(MemoryUse(process: 1_400_000, tree: 500_000)) == 500_000)
        #expect(treeLimit(MemoryUse(process: 1_404_000, tree: 400_000)) == 400_000 + 96_000 / 4)
    }

    @Test func `the tree's limit does not follow the use of the reserve`() {
        #expect(treeLimit(MemoryUse(process: 1_410_000, tree: 500_000)) == 500_000)
        #expect(treeLimit(MemoryUse(process: 1_420_000, tree: 510_000)) == 500_000)
    }

    @Test func `the tree ends where sessions could no longer resume`() {
        let use = MemoryUse(process: 1_400_000, tree: 500_000, connections: 300_000)
        #expect(treeLimit(use) == 550_000)
    }

    @Test func `the tree may count on only a part of the released memory`() {
        harness.review(MemoryUse(process: 1_400_000, tree: 500_000, watches: 400_000))
        #expect(treeLimit(MemoryUse(process: 1_400_000, tree: 500_000)) == 650_000)
    }
}
