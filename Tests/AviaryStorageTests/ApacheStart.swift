import AviaryWire

@testable import AviaryCore
@testable import AviarySimulation
@testable import AviaryStorage

/// What a member of Apache's would make of a directory.
///
/// Source: FileTxnSnapLog.restore, FileTxnLog.getLogFiles and QuorumPeer.loadDataBase, ZooKeeper 3.9.5.
enum ApacheStart: Equatable {
    /// It does not start, and says why.
    case refused(String)
    case started(TreeSnapshot, epoch: Int64)

    init(_ disk: SimulatedDisk) throws(StorageError) {
        let files = SimulatedFiles(disk: disk)
        let entries = try files.list()
        let hasDamagedLog = entries.contains { $0.name.hasPrefix("log.") && LogFile($0) == nil }
        guard !hasDamagedLog else {
            self = .refused("a log has an invalid magic number")
            return
        }
        let logs = LogFile.sorted(entries)
        guard let snapshot = SnapshotFile.sorted(entries).last else {
            let empty = RandomHistory.tree(after: []).snapshot
            self =
                logs.isEmpty
                ? try Self.epoch(after: empty, files)
                : .refused("no snapshot found, but there are log entries")
            return
        }
        var settings = Recovery.Settings(hashSeed: 42)
        settings.extendedTypes = true
        var recovery = Recovery(settings)
        var tree = try recovery.loadSnapshot(named: snapshot.name, in: files)
        let first = logs.lastIndex { $0.zxid <= snapshot.zxid } ?? 0
        for log in logs.dropFirst(first) {
            var reader = LogReader(log)
            _ = try reader.readAll(files) { entry, _, _ in
                let zxid = entry.header.zxid
                if zxid > tree.lastProcessedZxid { tree.apply(entry.header, entry.txn) }
                return true
            }
        }
        self = try Self.epoch(after: tree.snapshot, files)
    }

    private static func epoch(
        after tree: TreeSnapshot, _ files: borrowing SimulatedFiles
    ) throws(StorageError) -> ApacheStart {
        let logged = Int64(tree.zxid.epoch)
        var current = try EpochFiles.epoch("currentEpoch", in: files) ?? logged
        if logged > current {
            guard let announced = try EpochFiles.epoch("currentEpoch.tmp", in: files) else {
                return .refused("the current epoch is older than the last zxid")
            }
            current = announced
        }
        guard try EpochFiles.epoch("acceptedEpoch", in: files) ?? logged >= current else {
            return .refused("the accepted epoch is less than the current epoch")
        }
        return .started(tree, epoch: current)
    }

    static func == (left: ApacheStart, right: ApacheStart) -> Bool {
        switch (left, right) {
        case (.refused(let one), .refused(let other)): one == other
        case (.started(let one, let epoch), .started(let other, let otherEpoch)):
            epoch == otherEpoch && same(one, other)
        default: false
        }
    }
}
