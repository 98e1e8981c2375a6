import AviaryWire
import NIOCore
import TestSupport
import Testing

@testable import AviaryCore
@testable import AviaryStorage

/// What a member of an ensemble needs of its past.
@Suite(.unit)
struct MemberRecoveryTests {
    private func recovery(
        of directory: TemporaryDirectory, historyLimit: Int = 0, historyByteLimit: Int = .max,
        keepsOrphans: Bool = false,
        trustsEmpty: Bool = true
    ) throws -> (Recovery, TreeSnapshot) {
        var settings = Recovery.Settings(hashSeed: 42)
        settings.extendedTypes = true
        settings.historyLimit = historyLimit
        settings.historyByteLimit = historyByteLimit
        settings.keepsOrphans = keepsOrphans
        settings.trustsEmptyDatabase = trustsEmpty
        var recovery = Recovery(settings)
        var store = try directory.store()
        let tree = try store.recover(with: &recovery)
        return (recovery, tree.snapshot)
    }

    private func logged(_ entries: some Sequence<LogEntry>) -> [Proposal] {
        entries.map { Proposal(zxid: $0.header.zxid, bytes: ByteBuffer(bytes: $0.payload)) }
    }

    // MARK: History

    @Test(arguments: [0, 1, 7, 30, 100])
    func `recovery returns the last historyLimit log entries unchanged`(limit: Int) throws {
        var member = try MemberDirectory(seed: 1, preallocating: 4096)
        for _ in 0..<3 {
            try member.append(10)
            try member.log.roll()
        }
        let (recovery, _) = try recovery(of: member.directory, historyLimit: limit)
        #expect(recovery.history == logged(member.history.entries.suffix(limit)))
        #expect(recovery.floor == .zero)
    }

    @Test(arguments: [0, 5])
    func `the recovered history obeys its byte limit, but keeps the last entry`(count: Int) throws {
        var member = try MemberDirectory(seed: 1, preallocating: 4096)
        try member.append(30)
        let bytes = logged(member.history.entries.suffix(count)).reduce(0) {
            $0 + $1.bytes.readableBytes
        }
        let (recovery, _) = try recovery(
            of: member.directory, historyLimit: 100, historyByteLimit: bytes)
        #expect(recovery.history == logged(member.history.entries.suffix(max(1, count))))
    }

    @Test func `the recovered history includes entries that the snapshot already covers`() throws {
        var member = try MemberDirectory(seed: 2)
        try member.append(10)
        try member.snapshot()
        try member.append(3)
        let (found, _) = try recovery(of: member.directory, historyLimit: 8)
        #expect(found.replayed == 3)
        #expect(found.history == logged(member.history.entries.suffix(8)))
        #expect(found.floor == Zxid(10))
        // With nothing behind the snapshot, too.
        try member.snapshot()
        #expect(
            try recovery(of: member.directory, historyLimit: 2).0.history
                == logged(member.history.entries.suffix(2)))
    }

    /// A leader's snapshot at the beginning of its epoch, in a directory where Apache left the log of
    /// the epoch before: its last entries may never have been committed.
    @Test func `the recovered history excludes epochs before the snapshot's`() throws {
        var member = try MemberDirectory(seed: 3)
        try member.append(5)
        member.history.begin(epoch: 1)
        try member.append(5)
        try member.snapshot()
        member.history.begin(epoch: 2)
        try member.append(2)
        let (found, _) = try recovery(of: member.directory, historyLimit: 100)
        #expect(found.history == logged(member.history.entries.suffix(7)))
    }

    @Test func `H.11: a log that ends before the snapshot gives no history`() throws {
        var member = try MemberDirectory(seed: 4)
        try member.append(10)
        member.history.extend(by: 5)
        try member.store.write(member.history.tree.snapshot)
        let (found, tree) = try recovery(of: member.directory, historyLimit: 100)
        #expect(tree.zxid == Zxid(15))
        #expect(found.history == [])
    }

    @Test func `H.11: the recovered history excludes entries before a gap`() throws {
        var member = try MemberDirectory(seed: 5)
        try member.append(10)
        try member.log.roll()
        member.history.extend(by: 1)
        try member.store.write(member.history.tree.snapshot)
        var log = try member.directory.log(after: Zxid(11))
        member.history.extend(by: 4)
        log.append(member.history.entries[11...])
        try log.flush()
        let (found, _) = try recovery(of: member.directory, historyLimit: 100)
        #expect(found.history == logged(member.history.entries[11...]))
    }

    @Test func `the recovered history has the exact bytes that Apache logged`() throws {
        let directory = try StorageFixture("10-history-no-digest-no-close-body").copy()
        let (found, tree) = try recovery(of: directory, historyLimit: 5)
        #expect(found.history.last?.zxid == tree.zxid)
        #expect(!found.history.isEmpty)
        let logs = directory.names.filter { $0.hasPrefix("log.") }.compactMap { directory[$0] }
        for entry in found.history {
            let bytes = Array(entry.bytes.readableBytesView)
            let isThere = logs.contains { log in
                var frame = ByteBuffer()
                frame.writeInteger(Adler32.checksum(bytes.raw))
                frame.writeInteger(Int32(bytes.count))
                frame.writeBytes(bytes + [LogFormat.terminator])
                return log.firstRange(of: Array(frame.readableBytesView)) != nil
            }
            #expect(isThere, "\(entry.zxid)")
        }
    }

    // MARK: Orphans

    @Test func `a member keeps the ephemeral nodes of sessions that are not open`() throws {
        var tree = DataTree(hashSeed: 42, extendedTypes: true)
        let header = TxnHeader(
            session: SessionID(7), cxid: 1, zxid: Zxid(1), time: 5, type: .create)
        let create = CreateTxn(
            path: "/e", data: [], acl: ACL.openToAll, isEphemeral: true, parentCVersion: 1,
            ttlMilliseconds: 0)
        tree.apply(header, .create(create))
        let directory = try TemporaryDirectory()
        var store = try directory.store()
        try store.write(tree.snapshot)
        let (kept, member) = try recovery(of: directory, keepsOrphans: true)
        #expect(same(member, tree.snapshot))
        #expect(kept.notes == [])
        let (removed, alone) = try recovery(of: directory)
        #expect(alone.nodeCount == member.nodeCount - 1)
        #expect(removed.notes.count == 1)
    }

    // MARK: An empty database

    @Test func `H.15: an empty database that is not trusted is not initialized`() throws {
        let directory = try TemporaryDirectory()
        let (found, _) = try recovery(of: directory, trustsEmpty: false)
        #expect(found.isUninitialized)
        #expect(!found.isNew)
        let (trusted, _) = try recovery(of: directory)
        #expect(!trusted.isUninitialized)
        #expect(trusted.isNew)
        var store = try directory.store()
        try store.write(DataTree(hashSeed: 42, extendedTypes: true).snapshot)
        let (begun, _) = try recovery(of: directory, trustsEmpty: false)
        #expect(!begun.isUninitialized)
    }

    @Test func `without a snapshot, the truncation floor is the last zxid`()
        throws
    {
        let directory = try StorageFixture("13-logs-without-snapshots").copy()
        var settings = Recovery.Settings(hashSeed: 42)
        settings.trustsEmpty = true
        settings.trustsEmptyDatabase = false
        var recovery = Recovery(settings)
        var store = try directory.store()
        let last = try store.recover(with: &recovery).lastProcessedZxid
        #expect(last > .zero)
        #expect(recovery.floor == last)
        #expect(recovery.isNew)
        #expect(!recovery.isUninitialized)
    }

    @Test func `the truncation floor is the last zxid that a fuzzy snapshot may contain`() throws {
        let directory = try StorageFixture("01-history-quorum1").copy()
        let (found, _) = try recovery(of: directory)
        let start = try #require(found.start)
        #expect(found.floor == start.reach)
        #expect(start.reach >= start.zxid)
    }

    // MARK: Reading the log for a learner

    private func history(
        _ member: borrowing MemberDirectory, _ first: Int, _ last: Int, limit: Int = .max
    ) throws -> [Proposal]? {
        try LogHistory.read(
            from: Zxid(Int64(first)), through: Zxid(Int64(last)), limitBytes: limit,
            in: member.directory.files())?.entries
    }

    @Test func `reading a zxid range returns its entries, or nil if it exceeds the log`() throws {
        var member = try MemberDirectory(seed: 11, preallocating: 4096)
        for _ in 0..<3 {
            try member.append(10)
            try member.log.roll()
        }
        try member.append(4)
        for first in 1...34 {
            for last in first...34 {
                let expected = logged(member.history.entries[(first - 1)..<last])
                #expect(try history(member, first, last) == expected)
            }
        }
        #expect(try history(member, 0, 5) == nil)
        #expect(try history(member, 5, 35) == nil)
    }

    @Test func `a history from a zxid that is not in the log begins before it`() throws {
        var member = try MemberDirectory(seed: 12)
        try member.append(5)
        member.history.begin(epoch: 1)
        try member.append(5)
        let found = try LogHistory.read(
            from: Zxid(9), through: member.history.tree.lastProcessedZxid, limitBytes: .max,
            in: member.directory.files())
        #expect(found?.entries == logged(member.history.entries[4...]))
        let none = try LogHistory.read(
            from: Zxid(3), through: Zxid(1 << 32), limitBytes: .max, in: member.directory.files())
        #expect(none == nil)
    }

    @Test func `reading a history beyond the byte limit returns nil`() throws {
        var member = try MemberDirectory(seed: 13)
        try member.append(20)
        let size = member.history.entries[4..<15].reduce(0) { $0 + $1.payload.count }
        #expect(try history(member, 5, 15, limit: size)?.count == 11)
        #expect(try history(member, 5, 15, limit: size - 1) == nil)
    }

    @Test(arguments: [1, 200, 1000])
    func `reading in resumed batches returns the whole history`(batchBytes: Int) throws {
        var member = try MemberDirectory(seed: 15)
        for _ in 0..<3 {
            try member.append(10)
            try member.log.roll()
        }
        var (entries, position): ([Proposal], LogHistory.Position?) = ([], nil)
        while case let first = entries.last?.zxid ?? Zxid(3), first < Zxid(28) {
            let read = try LogHistory.read(
                from: first, through: Zxid(28), batchBytes: batchBytes,
                limitBytes: entries.isEmpty ? .max : nil, resumingAt: position,
                in: member.directory.files())
            let batch = try #require(read)
            let sizes = batch.entries.dropFirst().map(\.bytes.readableBytes)
            try #require(batch.entries.first?.zxid == first && !sizes.isEmpty)
            #expect(sizes.dropLast().reduce(0, +) < batchBytes)
            entries += batch.entries.dropFirst()
            position = batch.end
        }
        #expect(entries == logged(member.history.entries[3..<28]))
    }

    /// The batch is at the start of a long range, or after a long search.
    @Test(arguments: [1, 199])
    func `a scan reads a bounded part of the log in each step`(first: Int) throws {
        var member = try MemberDirectory(seed: 16)
        try member.append(200)
        let files = try member.directory.files()
        var step = LogHistory.Step.unfinished(
            try LogHistory.Scan(
                Zxid(Int64(first))...Zxid(200), batchBytes: 1, limitBytes: .max, resumingAt: nil,
                in: files))
        var steps = 0
        while case .unfinished(let scan) = step {
            step = try scan.step(in: files)
            steps += 1
        }
        #expect(steps >= 198)
        guard case .finished(let batch) = step else { return }
        #expect(batch?.entries == logged(member.history.entries[(first - 1)...first]))
    }

    @Test func `a scan finds no history if its next log is purged between two steps`() throws {
        var member = try MemberDirectory(seed: 17)
        try member.append(2)
        try member.log.roll()
        try member.append(2)
        let scan = try LogHistory.Scan(
            Zxid(2)...Zxid(4), batchBytes: 1, limitBytes: .max, resumingAt: nil,
            in: member.directory.files())
        guard case .unfinished(let rest) = try scan.step(in: member.directory.files()) else {
            Issue.record("the scan took only one step")
            return
        }
        member.directory["log.3"] = nil
        let step = try rest.step(in: member.directory.files())
        if case .finished(nil) = step { return }
        Issue.record("the scan continued: \(step)")
    }

    @Test func `H.11: reading a history across a gap returns nil`() throws {
        var member = try MemberDirectory(seed: 14)
        for _ in 0..<3 {
            try member.append(10)
            try member.log.roll()
        }
        member.directory["log.b"] = nil
        #expect(try history(member, 5, 25) == nil)
        #expect(try history(member, 22, 25)?.count == 4)
        #expect(try history(member, 2, 9)?.count == 8)
        // Purged from the beginning.
        member.directory["log.1"] = nil
        #expect(try history(member, 5, 9) == nil)
    }

    @Test func `damage after the requested range does not affect a history read`() throws {
        var member = try MemberDirectory(seed: 15)
        try member.append(10)
        var log = try #require(member.directory["log.1"])
        let end = member.history.entries[..<6].reduce(16) { $0 + $1.payload.count + 13 }
        for length in [end, end + 5, log.count - 3] {
            member.directory["log.1"] = Array(log.prefix(length))
            #expect(try history(member, 2, 6)?.count == 5, "\(length)")
        }
        for index in end..<log.count { log[index] = 0xff }
        member.directory["log.1"] = log
        #expect(try history(member, 2, 6)?.count == 5)
    }

    @Test func `a history read continues past a torn tail into the next log`() throws {
        var member = try MemberDirectory(seed: 16)
        try member.append(10)
        try member.log.roll()
        try member.append(5)
        member.directory["log.1"]? += [0, 0, 0, 0, 1, 2, 3]
        #expect(try history(member, 8, 13)?.count == 6)
    }
}
