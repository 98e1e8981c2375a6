import AviaryWire
import TestSupport
import Testing
import Zab

@testable import AviaryCore
@testable import AviarySimulation
@testable import AviaryStorage

/// What server 1 of three makes of its files.
@Suite(.unit)
struct MemberStartupTests {
    private let disk = SimulatedDisk()
    private static let id = HistoryID(value: 55, epoch: 1)

    private static func members(_ ids: Int64..., version: Int64 = 0) -> StoredMembership {
        let voters = ids.map { ServerID($0) }
        return StoredMembership(
            committed: EnsembleConfiguration(voters: voters).versioned(Zxid(version)))
    }

    private func start(
        listed: StoredMembership = members(1, 2, 3), isDry: Bool = false,
        _ change: (inout MemberStartup.Settings) -> Void = { _ in }
    ) throws(StorageError) -> MemberStartup {
        var files = SimulatedFiles(disk: disk)
        var logs = SimulatedFiles(disk: disk)
        var settings = MemberStartup.Settings(
            server: ServerID(1), listed: listed, recovery: .init(hashSeed: 7))
        settings.former = try FormerMembers(in: files)
        settings.mayReconfigure = true
        change(&settings)
        var startup = MemberStartup(settings)
        if isDry {
            _ = try startup.dryRun(snapshots: files, logs: logs)
        } else {
            _ = try startup.recover(snapshots: &files, logs: &logs)
        }
        return startup
    }

    /// What a learner stores of a leader of epoch 1, in that order.
    private func follow(_ startup: MemberStartup) throws(StorageError) {
        var state = startup.state
        var files = SimulatedFiles(disk: disk)
        try EpochFiles.save(accepted: 1, current: 0, in: &files)
        var summary = LogSummary(last: .zero, committed: .zero)
        summary.lineage.append(Lineage.Epoch(number: 1, nonce: 55, base: .zero))
        summary.history = Self.id
        try state.save(summary, in: &files)
        var tree = DataTree(hashSeed: 1, extendedTypes: false)
        tree.beginEpoch(1)
        var store = SnapshotStore(
            files: SimulatedFiles(disk: disk), logFiles: SimulatedFiles(disk: disk))
        try store.write(tree.snapshot)
        try EpochFiles.save(accepted: 1, current: 1, in: &files)
        try state.finishRecovery(in: &files)
    }

    @Test func `an empty member is recovering, unless it is declared new`() throws {
        #expect(
            try start(isDry: true) { $0.bootstrap = BootstrapPolicy(emptyDisk: .new) }.recovered
                .condition == .complete)
        #expect(try start(isDry: true).recovered.condition == .recovering(hadData: false))
        #expect(disk.sizes.isEmpty)
    }

    @Test func `an empty member that has seen a server with data is not new after a restart`()
        throws
    {
        _ = try start()
        var files = SimulatedFiles(disk: disk)
        try RecoveringFile.noteEnsembleExists(in: &files)
        for _ in 0..<2 { #expect(try start().recovered.condition == .recovering(hadData: true)) }
    }

    /// With a snapshot and without the marker, it would pass for a member that has entered the epoch.
    @Test
    func `a crash at any point of a first synchronization leaves a member recovering or done`()
        throws
    {
        var sawPartialData = false
        for operations in 0..<80 {
            let test = MemberStartupTests()
            test.disk.operationsLeft = operations
            try? test.follow(test.start())
            var random = SeededRandom(seed: UInt64(operations))
            test.disk.crash(&random)
            let hasEntered =
                try EpochFiles.epoch("currentEpoch", in: SimulatedFiles(disk: test.disk)) == 1
            let recovered = try test.start().recovered
            #expect(
                hasEntered || recovered.condition.standing == .recovering, "after \(operations)")
            sawPartialData = sawPartialData || !hasEntered && recovered.lastZxid > .zero
            if operations == 79 {
                #expect(recovered.condition == .complete && recovered.history == Self.id)
            }
        }
        #expect(sawPartialData)
    }

    @Test(arguments: [(Int64(1), LogSummary.Standing.complete), (2, .damaged)])
    func `a log without the history of its current epoch is damaged`(
        current: Int64, standing: LogSummary.Standing
    ) throws {
        try follow(start())
        var files = SimulatedFiles(disk: disk)
        var summary = try #require(try LineageFile.load(last: .zero, in: files))
        summary.lineage.append(Lineage.Epoch(number: 2, nonce: 56, base: Zxid(epoch: 1).next))
        try LineageFile.save(summary, in: &files)
        try EpochFiles.save(accepted: 2, current: current, in: &files)
        #expect(try start().recovered.condition.standing == standing)
    }

    @Test func `a member that has lost its lineage is recovering, and keeps its log`() throws {
        try follow(start())
        var files = SimulatedFiles(disk: disk)
        try files.remove(LineageFile.name)
        let recovered = try start().recovered
        #expect(
            recovered.condition == .recovering(hadData: true)
                && recovered.lastZxid == Zxid(epoch: 1))
    }

    @Test func `a member whose lineage is cut off anywhere is recovering`() throws {
        try follow(start())
        var files = SimulatedFiles(disk: disk)
        for size in (0..<(try #require(disk.sizes[LineageFile.name])) - 1).reversed() {
            try files.truncate(LineageFile.name, to: size)
            #expect(try start(isDry: true).recovered.condition.isRecovering, "at \(size)")
        }
    }

    @Test func `a damaged member changes no file, and keeps its history id`() throws {
        try follow(start())
        var files = SimulatedFiles(disk: disk)
        try files.truncate("snapshot.100000000", to: 30)
        let before = disk.sizes
        let startup = try start()
        #expect(startup.recovered.condition.standing == .damaged && disk.sizes == before)
        #expect(startup.repair?.known.history == Self.id)
    }

    /// It crashed before its first heartbeat, and its damaged log may have the only copy of a write.
    @Test func `a damaged member without a commit point follows no other history`() throws {
        try follow(start())
        var files = SimulatedFiles(disk: disk)
        try files.truncate("snapshot.100000000", to: 30)
        try files.create("log.100000001")
        let known = try #require(try start().repair?.known)
        var foreign = LogSummary(last: Zxid(1 << 32 | 9), committed: Zxid(1 << 32 | 9))
        foreign.lineage.append(Lineage.Epoch(number: 1, nonce: 99, base: .zero))
        foreign.history = HistoryID(value: 99, epoch: 1)
        #expect(!foreign.covers(known))
    }

    @Test func `a member deletes its history id if its leader has none`() throws {
        try follow(start())
        let startup = try start()
        var (state, summary) = (startup.state, try #require(startup.recovered.summary))
        var files = SimulatedFiles(disk: disk)
        summary.history = nil
        try state.save(summary, in: &files)
        let recovered = try start().recovered
        #expect(recovered.history == nil && recovered.condition == .complete)
    }

    @Test(arguments: [false, true])
    func `an accepted loss lasts until the member has entered an epoch`(inEarlierRelease: Bool)
        throws
    {
        try follow(start())
        var files = SimulatedFiles(disk: disk)
        try ServerListFile.lostVoters.valid(in: 1).save([ServerID(3)], in: &files)
        var state = try start().state
        #expect(try start().recovered.lostVoters == [ServerID(3)])
        if inEarlierRelease {
            try EpochFiles.save(accepted: 2, current: 2, in: &files)
        } else {
            try state.finishRecovery(in: &files)
        }
        #expect(try start().recovered.lostVoters == [])
    }

    @Test func `with reconfigEnabled the stored members are the list from before an edit`() throws {
        try follow(start())
        var files = SimulatedFiles(disk: disk)
        try Self.members(1, 2, 3, version: 1 << 32).save(to: &files)
        #expect(try leaderVoters(listed: Self.members(1, 2, 3, 4)) == [1, 2, 3])
    }

    private func leaderVoters(listed: StoredMembership, mayReconfigure: Bool = true) throws
        -> [Int64]?
    {
        try start(listed: listed) { $0.mayReconfigure = mayReconfigure }
            .recovered.leaderList?.voters.map(\.rawValue)
    }

    /// A dynamic file has its version in its name, so an edit keeps that.
    @Test(arguments: [0, 1 << 32, 1 << 32 | 9] as [Int64], [[1], [1, 4, 5]] as [[Int64]])
    func `the list from before an edit outlasts restarts, until an epoch has the new one`(
        version: Int64, voters: [Int64]
    ) throws {
        try follow(start())
        var files = SimulatedFiles(disk: disk)
        try Self.members(1, 2, 3, version: max(version, 1 << 32)).save(to: &files)
        func edited(_ ids: [Int64]) -> StoredMembership {
            StoredMembership(
                committed: .init(voters: ids.map { ServerID($0) }, version: Zxid(version)))
        }
        for _ in 0..<2 { #expect(try leaderVoters(listed: edited(voters)) == [1, 2, 3]) }

        try start(listed: edited(voters)).state.save(
            leaderVoters: voters.map { ServerID($0) }, in: &files)
        #expect(try leaderVoters(listed: edited(voters)) == voters)
        #expect(try leaderVoters(listed: edited(voters + [6])) == voters)
    }

    /// Release 2.0.0 did not update `leader-voters` while `reconfigEnabled` was on.
    @Test(arguments: [false, true])
    func `a reconfiguration supersedes an outdated record`(mayReconfigure: Bool) throws {
        try follow(start())
        var files = SimulatedFiles(disk: disk)
        try ServerListFile.leaderVoters.save([1, 8, 9].map { ServerID($0) }, in: &files)
        let current = Self.members(1, 2, 3, version: 1 << 32 | 9)
        try current.save(to: &files)
        #expect(try leaderVoters(listed: current, mayReconfigure: mayReconfigure) == [1, 2, 3])
    }

    @Test func `the record does not count once Apache's server has entered an epoch`() throws {
        try follow(start())
        var files = SimulatedFiles(disk: disk)
        try ServerListFile.leaderVoters.save([1, 8, 9].map { ServerID($0) }, in: &files)
        #expect(try leaderVoters(listed: Self.members(1, 2, 3)) == [1, 8, 9])

        try EpochFiles.save(accepted: 2, current: 2, in: &files)
        #expect(try leaderVoters(listed: Self.members(1, 2, 3)) == nil)
    }

    @Test func `the file sole-voter becomes a record of this server alone`() throws {
        try follow(start())
        var files = SimulatedFiles(disk: disk)
        try ServerListFile.soleVoter.valid(in: 1).save([ServerID(1)], in: &files)
        for _ in 0..<2 { #expect(try leaderVoters(listed: Self.members(1, 2, 3)) == [1]) }
        #expect(disk.sizes[ServerListFile.soleVoter.name] == nil)
    }

    @Test func `the log's proposed list replaces one whose snapshot never arrived`() {
        var notes: [StartupNote] = []
        let committed = Self.members(1, 2, 3, version: 1 << 32).committed
        let logged = Self.members(1, 2, 4, version: 1 << 32 | 5).committed
        let stored = StoredMembership(
            committed: committed, proposed: Self.members(1, 2, version: 2 << 32 | 1).committed)
        let resolved = StoredMembership.resolve(
            listed: Self.members(1, 2, 3), stored: stored, logged: logged,
            committed: Zxid(1 << 32 | 4), discarding: nil, notes: &notes)
        #expect(resolved.committed == committed && resolved.proposed == logged)
    }

    @Test func `without a record of earlier lists only a file with later ids is refused`() throws {
        var notes: [StartupNote] = []
        let stored = StoredMembership.resolve(
            listed: Self.members(4), stored: nil,
            logged: Self.members(4, 5, 6, version: 9).committed,
            committed: Zxid(9), discarding: nil, notes: &notes)
        try stored.checkSameEnsemble(as: Self.members(1, 2, 3).committed, of: ServerID(1))
        #expect(throws: StorageError.self) {
            try stored.checkSameEnsemble(as: Self.members(7, 8, 9).committed, of: ServerID(7))
        }
    }

    /// The ensemble has moved from the voters 1, 2, 3 to 4, 5, 6.
    @Test(arguments: [StoredMembership.name, FormerMembers.name])
    func `a removed member refuses a zoo.cfg of another ensemble, but not an outdated one`(
        file: String
    ) throws {
        var stored = Self.members(1, 2, 3)
        stored.update(committed: Self.members(4, 5, 6, version: 9).committed, proposed: nil)
        var files = SimulatedFiles(disk: disk)
        try stored.save(to: &files, named: file)
        for listed in [Self.members(1, 2, 3), Self.members(1, 4)] {
            #expect(
                try start(listed: listed, isDry: true).membership.committed.voters
                    == stored.committed.voters)
        }
        let split = Self.members(1, 2)
        let error = #expect(throws: StorageError.self) { try start(listed: split, isDry: true) }
        #expect(error?.message.contains("discardMembership=9;") == true)
        #expect(
            try start(listed: split) { $0.discardedMembership = "9" }.membership.committed
                == split.committed)
    }

    @Test func `a corrupt history id counts as missing`() throws {
        var files = SimulatedFiles(disk: disk)
        try HistoryFile.save(Self.id, in: &files)
        let bytes = try files.read(HistoryFile.name, at: 0, count: 100)
        for offset in bytes.indices {
            var changed = bytes
            changed[offset] ^= 1
            try files.write(changed.span.bytes, to: HistoryFile.name, at: 0)
            #expect(try HistoryFile.load(in: files) == nil)
        }
    }

    @Test func `a zoo.cfg that makes one of three the only voter begins a history, once`() throws {
        try follow(start())
        var files = SimulatedFiles(disk: disk)
        try Self.members(1, 2, 3, version: 1 << 32).save(to: &files)
        let id = try start(listed: Self.members(1)).recovered.history
        #expect(id != nil && id != Self.id)
        #expect(
            try start(listed: Self.members(1)) { $0.recovery.hashSeed = 8 }.recovered.history == id)
    }

    @Test func `an uncommitted proposal of a single voter does not begin a new history`() throws {
        try follow(start())
        var files = SimulatedFiles(disk: disk)
        let (all, alone) = (
            Self.members(1, 2, 3, version: 1 << 32), Self.members(1, version: 1 << 32 | 5)
        )
        try StoredMembership(committed: all.committed, proposed: alone.committed).save(to: &files)
        #expect(try start().recovered.history == Self.id)
    }

    @Test(arguments: [([1, 2, 3], [1, 4, 5]), ([1, 2, 9], [1, 2, 9])] as [([Int64], [Int64])])
    func `former members replace an old zoo.cfg of their ensemble, and no other`(
        listed: [Int64], used: [Int64]
    )
        throws
    {
        var former = Self.members(1, 2, 3)
        former.update(
            committed: Self.members(1, 4, 5, version: 1 << 32 | 9).committed, proposed: nil)
        var files = SimulatedFiles(disk: disk)
        try former.save(to: &files, named: FormerMembers.name)
        let voters = listed.map { ServerID($0) }
        let startup = try start(
            listed: StoredMembership(committed: EnsembleConfiguration(voters: voters)))
        #expect(startup.membership.committed.voters.map(\.rawValue) == used)
        #expect(startup.recovered.condition == .recovering(hadData: true))
    }

    @Test func `a restored member keeps the version of its former members`() throws {
        try follow(start())
        var former = Self.members(1, 2, 3)
        former.update(committed: Self.members(1, 4, 5, version: 9).committed, proposed: nil)
        var files = SimulatedFiles(disk: disk)
        try former.save(to: &files, named: FormerMembers.name)
        #expect(try start().membership.committed == former.committed)
    }

    @Test func `former members never let an empty member serve alone`() throws {
        var former = Self.members(1, 2, 3)
        former.update(committed: Self.members(1, version: 1 << 32 | 9).committed, proposed: nil)
        var files = SimulatedFiles(disk: disk)
        try former.save(to: &files, named: FormerMembers.name)
        #expect(try start().membership.committed.voters.count == 3)
    }

    @Test(
        arguments: [([], true), (["snapshot.0"], true), (["snapshot.0", "log.1"], false)]
            as [([String], Bool)])
    func `files beside version-2 stop a start without data`(inner: [String], isRefused: Bool) {
        let result = Result {
            try MisplacedFiles.check(["myid", "log.1"], in: "data", inner: inner)
        }
        #expect(((try? result.get()) == nil) == isRefused)
    }

    @Test(arguments: [(["log.1"], []), ([], ["log.1"])] as [([String], [String])])
    func `misplaced logs stop the start even if a snapshot is in place`(
        outer: [String], nested: [String]
    ) throws {
        let check = { (inner: [String]) in
            try MisplacedFiles.check(outer, nested: nested, in: "log", inner: inner, isLogDir: true)
        }
        #expect(throws: StorageError.self) { try check([]) }
        #expect(throws: StorageError.self) { try check(["snapshot.5"]) }
        try check(["snapshot.5", "log.6"])
    }
}
