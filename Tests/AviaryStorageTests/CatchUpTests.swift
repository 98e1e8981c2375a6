import AviaryWire
import TestSupport
import Testing

@testable import AviaryCore
@testable import AviarySimulation
@testable import AviaryStorage

/// A member that is brought up to date, and whose directory goes to a server of Apache's at any point.
@Suite(.unit)
struct CatchUpTests {
    /// A member that missed some epochs.
    private struct Member: ~Copyable {
        let disk = SimulatedDisk()
        var history = RandomHistory(seed: 1)
        var log: TransactionLog<SimulatedFiles>
        var store: SnapshotStore<SimulatedFiles>
        var epochFiles: SimulatedFiles

        /// With entries of epoch 1.
        init() throws {
            log = TransactionLog(
                files: SimulatedFiles(disk: disk), preallocateBytes: 4096, sizeLimitBytes: 0,
                lastZxid: .zero)
            store = SnapshotStore(
                files: SimulatedFiles(disk: disk), logFiles: SimulatedFiles(disk: disk))
            epochFiles = SimulatedFiles(disk: disk)
            try store.write(RandomHistory.tree(after: []).snapshot)
            try EpochFiles.save(accepted: 1, current: 1, in: &epochFiles)
            try append(5, ofEpoch: 1)
        }

        mutating func append(_ count: Int, ofEpoch epoch: Int64) throws(StorageError) {
            let first = history.entries.count
            if history.tree.lastProcessedZxid.epoch != epoch { history.begin(epoch: epoch) }
            history.extend(by: count)
            for entry in history.entries[first...] {
                try log.enterEpoch(of: entry.header.zxid, announcingIn: &epochFiles)
                log.append([entry])
            }
            try log.flush()
        }

        mutating func save(accepted: Int64, current: Int64) throws(StorageError) {
            try EpochFiles.save(accepted: accepted, current: current, in: &epochFiles)
        }

        func start() throws -> ApacheStart { try ApacheStart(disk) }
    }

    /// Does something until each of its operations in turn was the last before a crash.
    ///
    /// - Parameter check: called with what Apache finds then.
    private func crash(
        _ prepare: (inout Member) throws -> Void = { _ in },
        during body: (inout Member) throws(StorageError) -> Void,
        _ check: (ApacheStart, borrowing Member) throws -> Void
    ) throws {
        for seed in 1...12 as ClosedRange<UInt64> {
            var operations = 0
            var isDone = false
            while !isDone {
                var member = try Member()
                try prepare(&member)
                member.disk.operationsLeft = operations
                do throws(StorageError) {
                    try body(&member)
                    isDone = true
                } catch {
                    try #require(error.message.hasPrefix(SimulatedDisk.crash.message), "\(error)")
                }
                var random = SeededRandom(seed: seed &* 1000 &+ UInt64(operations))
                member.disk.crash(&random)
                try check(member.start(), member)
                operations += 1
            }
            #expect(operations > 5)
        }
    }

    private func prefix(_ start: ApacheStart, of entries: [LogEntry]) -> (count: Int, epoch: Int64)?
    {
        guard case .started(let tree, let epoch) = start else { return nil }
        let last = entries.lastIndex { $0.header.zxid == tree.zxid }
        guard let last, same(tree, RandomHistory.tree(after: entries[...last]).snapshot) else {
            return nil
        }
        return (last + 1, epoch)
    }

    @Test func `H.6: Apache starts in its log's epoch after any crash during a catch-up`()
        throws
    {
        var whole = try Member()
        func catchUp(_ member: inout Member) throws(StorageError) {
            try member.save(accepted: 6, current: 1)
            try member.append(3, ofEpoch: 2)
            try member.append(2, ofEpoch: 3)
            try member.append(2, ofEpoch: 5)
            try member.save(accepted: 6, current: 6)
        }
        try catchUp(&whole)
        let entries = whole.history.entries
        var epochs: Set<Int64> = []
        try crash(during: catchUp) { start, member in
            let found = try #require(prefix(start, of: entries), "\(start)")
            let isEntered = found.count == entries.count && found.epoch == 6
            #expect(isEntered || found.epoch == Int64(entries[found.count - 1].header.zxid.epoch))
            epochs.insert(found.epoch)
            // Aviary sees it in the same way.
            let files = SimulatedFiles(disk: member.disk)
            let loaded = try EpochFiles.load(last: entries[found.count - 1].header.zxid, in: files)
            #expect(loaded.current == found.epoch)
        }
        #expect(epochs == [1, 2, 3, 5, 6])
    }

    @Test func `Apache still starts if an epoch is accepted while the log is ahead`() throws {
        var member = try Member()
        try member.save(accepted: 3, current: 1)
        try member.append(2, ofEpoch: 3)
        // The leader was lost; the next one begins an epoch, and this member still says 1.
        try member.save(accepted: 4, current: 1)
        #expect(try prefix(member.start(), of: member.history.entries)?.epoch == 3)
        try member.append(1, ofEpoch: 4)
        #expect(try prefix(member.start(), of: member.history.entries)?.epoch == 4)
        try member.save(accepted: 4, current: 4)
        #expect(try prefix(member.start(), of: member.history.entries)?.epoch == 4)
        let names = Set(member.disk.sizes.keys)
        #expect(!names.contains("currentEpoch.tmp"))
    }

    @Test func `no currentEpoch.tmp is written within an epoch or without currentEpoch`() throws {
        var member = try Member()
        member.disk.operationsLeft = 0
        try member.log.enterEpoch(of: Zxid(1 << 32 | 9), announcingIn: &member.epochFiles)
        member.disk.operationsLeft = nil
        try member.epochFiles.remove("currentEpoch")
        try member.log.enterEpoch(of: Zxid(2 << 32 | 1), announcingIn: &member.epochFiles)
        let names = Set(member.disk.sizes.keys)
        #expect(!names.contains("currentEpoch.tmp"))
    }

    @Test(arguments: [false, true])
    func `Apache starts with the old or new state after any crash while installing a snapshot`(
        isLogAhead: Bool
    ) throws {
        func prepare(_ member: inout Member) throws {
            try member.save(accepted: 6, current: 1)
            if isLogAhead { try member.append(2, ofEpoch: 2) }
            try member.store.write(member.history.tree.snapshot)
        }
        var received = RandomHistory(seed: 2)
        received.begin(epoch: 5)
        received.extend(by: 3)
        let snapshot = received.tree.snapshot
        var old = try Member()
        try prepare(&old)
        let before = try old.start()
        let entries = old.history.entries
        let epoch = isLogAhead ? 2 : 1 as Int64
        #expect(try #require(prefix(before, of: entries)) == (entries.count, epoch))
        var outcomes = (old: 0, new: 0)
        try crash(prepare) { member throws(StorageError) in
            try member.log.replace(with: snapshot, in: &member.store)
        } _: { start, _ in
            if start == before {
                outcomes.old += 1
            } else {
                #expect(start == .started(snapshot, epoch: 5))
                outcomes.new += 1
            }
        }
        #expect(outcomes.old > 0 && outcomes.new > 0)
    }

    /// Its order of steps cannot be such that Apache always finds one or the other.
    @Test
    func `a crash while installing an older snapshot never shows Apache a mixed state`() throws {
        let received = RandomHistory(seed: 2, count: 4)
        let snapshot = received.tree.snapshot
        let before = try Member().start()
        var refusals = 0
        try crash { member throws(StorageError) in
            try member.log.replace(with: snapshot, in: &member.store)
        } _: { start, member in
            if case .refused(let reason) = start {
                #expect(reason.contains("magic"))
                refusals += 1
            } else if start != before {
                #expect(start == .started(snapshot, epoch: 1))
            }
            // Aviary completes it.
            var files = SimulatedFiles(disk: member.disk)
            var logFiles = SimulatedFiles(disk: member.disk)
            let tree = try Recovered(&files, &logFiles, asMember: true).tree.snapshot
            #expect(same(tree, snapshot) || ApacheStart.started(tree, epoch: 1) == before)
            #expect(try member.start() == .started(tree, epoch: 1))
        }
        #expect(refusals > 0)
    }

    @Test func `Apache finds no gap after any crash during a truncation`() throws {
        func prepare(_ member: inout Member) throws {
            for _ in 0..<3 {
                try member.append(3, ofEpoch: 1)
                try member.log.roll()
                try member.store.write(member.history.tree.snapshot)
            }
        }
        var old = try Member()
        try prepare(&old)
        let entries = old.history.entries
        var counts: Set<Int> = []
        try crash(prepare) { member throws(StorageError) in
            try member.log.truncate(after: entries[6].header.zxid, in: &member.store)
        } _: { start, _ in
            let found = try #require(prefix(start, of: entries), "\(start)")
            #expect(found.count >= 7)
            counts.insert(found.count)
        }
        #expect(counts.contains(7) && counts.contains(entries.count))
    }
}
