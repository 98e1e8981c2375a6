import AviaryWire
import TestSupport
import Testing
import Zab

@testable import AviaryCore
@testable import AviarySimulation
@testable import AviaryStorage

/// A member whose log has 20 committed transactions, and then a batch of 60.
@Suite(.unit)
struct TornBatchTests {
    private static let log = "log.1"
    private let disk = SimulatedDisk()
    private let batch: Range<Int>

    init() throws { try self.init(lastDelayMilliseconds: 0) }

    private init(lastDelayMilliseconds: Int64) throws {
        var entries = RandomHistory(seed: 1, count: 80).entries
        entries[79].header.time += lastDelayMilliseconds
        entries[79].digest = nil
        var files = SimulatedFiles(disk: disk)
        var store = SnapshotStore(
            files: SimulatedFiles(disk: disk), logFiles: SimulatedFiles(disk: disk))
        try store.write(RandomHistory.tree(after: []).snapshot)
        var log = TransactionLog(
            files: SimulatedFiles(disk: disk), preallocateBytes: 1 << 16, sizeLimitBytes: 0,
            lastZxid: .zero)
        log.append(entries)
        try log.flush()
        try EpochFiles.save(accepted: 1, current: 0, in: &files)
        try LineageFile.save(LogSummary(last: Zxid(20), committed: Zxid(20)), in: &files)
        let sizes = entries.map { $0.payload.count + LogFormat.frameByteCount }
        batch =
            sizes[..<20].reduce(
                LogFormat.headerByteCount, +)..<sizes.reduce(LogFormat.headerByteCount, +)
    }

    /// The batch's part of one of its sectors, counted from 0.
    private func sector(_ number: Int) -> Range<Int> {
        let start = (batch.lowerBound / 512 + number) * 512
        return (start..<start + 512).clamped(to: batch)
    }

    private func fill(_ range: Range<Int>, with byte: UInt8 = 0) throws {
        var files = SimulatedFiles(disk: disk)
        let bytes = [UInt8](repeating: byte, count: range.count)
        try files.write(bytes.raw, to: Self.log, at: range.lowerBound)
    }

    private func start(voters: Int64 = 3) throws -> MemberStartup {
        var files = SimulatedFiles(disk: disk)
        var logs = SimulatedFiles(disk: disk)
        let members = EnsembleConfiguration(voters: (1...voters).map { ServerID($0) })
        var settings = MemberStartup.Settings(
            server: ServerID(1), listed: StoredMembership(committed: members),
            recovery: .init(hashSeed: 7))
        (settings.preallocates, settings.recovery.extendedTypes) = (true, true)
        var startup = MemberStartup(settings)
        _ = try startup.recover(snapshots: &files, logs: &logs)
        return startup
    }

    @Test func `a batch without any subset of its first sectors is truncated, and kept as a copy`()
        throws
    {
        for subset in 1..<32 {
            let test = try TornBatchTests()
            for number in 0..<5 where subset >> number & 1 == 1 {
                try test.fill(test.sector(number))
            }
            let recovered = try test.start().recovered
            #expect(recovered.condition == .torn, "subset \(subset)")
            #expect((Zxid(20)..<Zxid(80)).contains(recovered.lastZxid))
            #expect(test.disk.sizes.keys.contains { $0.hasPrefix("torn.log") })
        }
    }

    @Test func `a batch without its last sectors is torn too`() throws {
        try fill(sector(3).lowerBound..<batch.upperBound)
        #expect(try start().recovered.condition == .torn)
    }

    @Test func `a member stays torn across restarts until it has entered an epoch`() throws {
        try fill(sector(1))
        var state = try start().state
        #expect(try start().recovered.condition == .torn)
        var files = SimulatedFiles(disk: disk)
        try state.finishRecovery(in: &files)
        #expect(try start().recovered.condition == .complete)
    }

    enum Evidence: CaseIterable {
        case commitPoint, laterLog, laterSnapshot, laterEpoch, closedLog, longBatch
        case noLineage, garbage, partOfASector, laterCorruption
    }

    @Test(arguments: Evidence.allCases)
    func `a hole counts as damage if there is evidence that it is not a torn batch`(
        evidence: Evidence
    ) throws {
        let test = try TornBatchTests(lastDelayMilliseconds: evidence == .longBatch ? 3000 : 0)
        var files = SimulatedFiles(disk: test.disk)
        try test.fill(
            sector(1).dropLast(evidence == .partOfASector ? 200 : 0),
            with: evidence == .garbage ? 7 : 0)
        switch evidence {
        case .commitPoint: try LineageFile.note(committed: Zxid(60), in: &files)
        case .laterLog: try files.create("log.51")
        case .laterSnapshot:
            var store = SnapshotStore(
                files: SimulatedFiles(disk: test.disk), logFiles: SimulatedFiles(disk: test.disk))
            try store.write(RandomHistory(seed: 1, count: 60).tree.snapshot)
        case .laterEpoch: try EpochFiles.save(accepted: 1, current: 1, in: &files)
        case .closedLog: try files.truncate(Self.log, to: batch.upperBound)
        case .noLineage: try files.remove(LineageFile.name)
        case .laterCorruption: try test.fill(sector(5).prefix(4), with: 7)
        case .longBatch, .garbage, .partOfASector: break
        }
        let before = test.disk.sizes
        #expect(try test.start().recovered.condition.standing == .damaged)
        #expect(test.disk.sizes == before)
    }

    @Test func `the only voter does not start on a log with a hole`() throws {
        try fill(sector(1))
        #expect(throws: StorageError.self) { try start(voters: 1) }
    }
}
