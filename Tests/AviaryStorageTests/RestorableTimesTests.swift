import AviaryWire
import NIOCore
import TestSupport
import Testing

@testable import AviaryCore
@testable import AviarySimulation
@testable import AviaryStorage

/// An ensemble, and a continuous backup of it, under random events.
private final class BackedUpSite {
    /// The backup's histories, and for each the ensemble's trees whenever its clock showed a time.
    private(set) var histories:
        [(disk: SimulatedDisk, trees: [Int64: [Zxid: UInt64]], isWhole: Bool)] = []
    private var history: RandomHistory
    private var random: SeededRandom
    private var log: BackupLog<SimulatedFiles>?
    private var (clock, epoch) = (Int64(1000), Int64(0))

    private var files: SimulatedFiles { SimulatedFiles(disk: disk) }
    private var disk: SimulatedDisk { histories[histories.count - 1].disk }
    private var cursor: FeedCursor {
        FeedCursor(history: 0, zxid: history.tree.lastProcessedZxid, digest: nil)
    }

    init(seed: UInt64) throws {
        history = RandomHistory(seed: seed, count: 3, isSmall: true)
        random = SeededRandom(seed: seed)
        try beginHistory()
        for _ in 0..<40 {
            do { try act() } catch let error as StorageError where error.isDamage {
                try beginHistory()
            }
        }
    }

    private func act() throws {
        var store = SnapshotStore(files: files, logFiles: files)
        switch random.below(24) {
        case 0..<9: try write()
        case 9..<14: try wait(1 + random.below(3))
        case 14..<17:
            try log?.roll()
            if let last = log?.lastZxid { try store.compact(upTo: last, .tests) }
        case 17:
            try resume()
            elect()
        case 18: elect()
        case 19:
            // A gap, or a restore of the ensemble.
            if random.below(2) == 0 { history.rewind(to: 1 + random.below(history.entries.count)) }
            elect()
            history.extend(by: 2)
            clock += 3
            try beginHistory()
        case 20:
            // The clock is set back between two writes.
            try write()
            clock -= Int64(random.below(6))
            try write()
        case 21:
            // The disk is full.
            if try store.dropOldest(keeping: 2) { histories[histories.count - 1].isWhole = false }
            _ = try log?.pruneCheckpoints(isTooShort: true)
        case 22: try damage()
        default: try wait(12)
        }
    }

    private func elect() {
        epoch += 1
        history.begin(epoch: epoch)
    }

    private func beginHistory() throws {
        histories.append((SimulatedDisk(), [:], true))
        var store = SnapshotStore(files: self.files, logFiles: self.files)
        var files = self.files
        try store.write(history.tree.snapshot)
        try BackupLog.begin(at: cursor, takenAt: clock, remark: "-", in: &files)
        try resume()
    }

    private func resume() throws { log = try BackupLog(resuming: files, from: cursor) }

    private func write() throws {
        history.extend(by: 1, at: clock)
        var piece = ByteBuffer()
        piece.writeJute(history.entries[history.entries.count - 1].payload)
        let cursor = cursor
        let isTaken = log?.append(piece, upTo: cursor)
        #expect(isTaken == true)
        try log?.commit(remark: "-")
    }

    private func wait(_ milliseconds: Int) throws {
        let (cursor, digest) = (cursor, history.tree.digest)
        for _ in 0..<milliseconds {
            histories[histories.count - 1].trees[clock, default: [:]][cursor.zxid] = digest
            clock += 1
        }
        log?.advance(to: cursor, confirmedAt: clock)
        try log?.commit(remark: "-")
    }

    private func damage() throws {
        try log?.roll()
        var files = files
        let entries = try files.list().filter { $0.name.contains(".") && $0.size > 20 }.sorted {
            $0.name < $1.name
        }
        if entries.isEmpty { return }
        histories[histories.count - 1].isWhole = false
        let victim = entries[random.below(entries.count)]
        let offset = random.below(victim.size)
        switch random.below(3) {
        case 0: try files.remove(victim.name)
        case 1: try files.truncate(victim.name, to: offset)
        default:
            let flipped = try files.read(victim.name, at: offset, count: 1).map { $0 ^ 4 }
            try files.write(flipped.raw, to: victim.name, at: offset)
        }
    }
}

@Suite(.unit)
struct RestorableTimesTests {
    private func scan(_ files: borrowing SimulatedFiles) throws -> RestorableTimes {
        var scanner = HistoryScanner()
        return try scanner.scan(snapshots: files, logs: files)
    }

    @Test(arguments: 0..<60)
    func `every time in a range restores the ensemble's tree, and no other time is exact`(
        seed: UInt64
    ) throws {
        for (disk, trees, isWhole) in try BackedUpSite(seed: seed).histories {
            let files = SimulatedFiles(disk: disk)
            let times = try scan(files)
            let covered = Set(times.ranges.joined())
            #expect(covered.isSubset(of: trees.keys))
            if isWhole { #expect(covered == Set(trees.keys) && times.damage.isEmpty) }
            let first: Int64 = trees.keys.min() ?? 0
            let last: Int64 = trees.keys.max() ?? 0
            for time in first - 1...last + 1 {
                let zxids = try RestorableTimes.locate(time, snapshots: files, logs: files).zxids
                #expect(zxids.isEmpty != covered.contains(time), "\(time)")
                for zxid in zxids {
                    var settings = Restoration.Settings(recovery: .tests)
                    (settings.target, settings.recovery.keepsOrphans) = (.zxid(zxid), true)
                    var restoration = Restoration(settings)
                    let digest = try restoration.prepare(snapshots: files, logs: files).digest
                    #expect(digest == trees[time]?[zxid], "\(time)")
                }
            }
        }
    }

    @Test func `a damaged log costs only the times up to the next snapshot`() throws {
        let entries = RandomHistory(seed: 1, count: 35, isSmall: true).entries
        var files = try StoredHistory(entries, every: 10).files
        let garbage: [UInt8] = [0xff, 0xfe]
        try files.write(garbage.raw, to: FileNames.log(Zxid(11)), at: 30)
        let (times, start) = (try scan(files), entries[0].header.time)
        let ends: [Int64] = times.ranges.flatMap { [$0.lowerBound, $0.upperBound] }
        let lost: [Int64] = times.damage.flatMap { [$0.from, $0.until] }.compactMap(\.self)
        let offsets: [Int64] = (ends + lost).map { $0 - start }
        #expect(offsets == [0, 8, 20, 33, 9, 20])
    }

    @Test func `a checkpoint with any changed digit is ignored`() {
        let checkpoint = Checkpoint(Zxid(0x1_0000_0007), milliseconds: 1_700_000_000_123)
        let line = Array(checkpoint.line)
        #expect(Checkpoint(line: String(line)) == checkpoint)
        for index in line.indices where line[index] != "9" {
            var changed = line
            changed[index] = "9"
            #expect(Checkpoint(line: String(changed)) == nil)
        }
    }

    @Test
    func `a status is read only when whole`() {
        var status = BackupStatus()
        (status.start, status.end, status.lastGap, status.damagedFiles, status.isShortened) = (
            1, 2, 3, 4, true
        )
        var input = ByteBuffer()
        var read: [BackupStatus] = []
        for byte in status.bytes.readableBytesView {
            input.writeInteger(byte)
            if let next = BackupStatus(from: &input) { read.append(next) }
        }
        #expect(read == [status])
    }
}
