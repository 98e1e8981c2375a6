import AviaryWire
import NIOCore

@testable import AviaryCore
@testable import AviarySimulation
@testable import AviaryStorage

/// A member's files for a list of transactions.
struct StoredHistory {
    let disk = SimulatedDisk()
    let entries: [LogEntry]
    var history: HistoryID?
    var lineage = Lineage()

    var files: SimulatedFiles { SimulatedFiles(disk: disk) }
    var store: SnapshotStore<SimulatedFiles> { SnapshotStore(files: files, logFiles: files) }

    /// Begins with the snapshot after `start` entries, and adds a snapshot and a log every `every` entries.
    init(
        _ entries: [LogEntry], from start: Int = 0, every: Int = .max,
        compression: SnapshotCompression = .none
    ) throws {
        self.entries = entries
        var store = SnapshotStore(files: files, logFiles: files, compression: compression)
        var log = TransactionLog(
            files: files, preallocateBytes: 512, sizeLimitBytes: 0, lastZxid: .zero)
        for count in start...entries.count {
            if (count - start) % every == 0 {
                try log.roll()
                try store.write(RandomHistory.tree(after: entries.prefix(count)).snapshot)
            }
            log.append(entries.dropFirst(count).prefix(1))
        }
        try log.flush()
    }

    /// Rewrites the snapshot after `count` entries as if a leader had sent it.
    func dropDigest(after count: Int) throws {
        let snapshot = RandomHistory.tree(after: entries.prefix(count)).snapshot
        let name = FileNames.snapshot(snapshot.zxid)
        var files = files
        try files.remove(name)
        var writer = SnapshotWriter<SimulatedFiles>(file: name, .none, isReceived: true)
        try writer.write(snapshot, to: &files)
    }

    /// The member after it has applied `count` entries, or all.
    func source(after count: Int? = nil, enteringEpoch epoch: Int64? = nil) -> FeedSource {
        let tree = RandomHistory.tree(after: entries.prefix(count ?? entries.count))
        let last = tree.lastProcessedZxid
        return FeedSource(
            zxid: epoch.map { Zxid(epoch: $0) } ?? last, digest: tree.digest, applied: last,
            logged: last, history: history, lineage: lineage, servingSince: 0)
    }

    func cursor(after count: Int) -> FeedCursor { FeedCursor(source(after: count)) }

    /// Reads until the reader is current.
    func read(
        after cursor: FeedCursor, batchBytes: Int = 200, from given: FeedSource? = nil
    ) throws(FeedError) -> [LogEntry] {
        let source = given ?? source()
        var reader = FeedReader(after: cursor, batchBytes: batchBytes)
        var read: [LogEntry] = []
        repeat {
            read += try reader.next(source, snapshots: files, logs: files).map(\.entry)
        } while !reader.isCurrent(with: source)
        return read
    }

    func refusal(of cursor: FeedCursor, from source: FeedSource? = nil) -> FeedError.Kind? {
        do throws(FeedError) {
            _ = try read(after: cursor, from: source)
            return nil
        } catch {
            return error.kind
        }
    }

    /// Transactions in the epochs 1, 2 and 4, twenty in each.
    static func threeEpochs(seed: UInt64) -> [LogEntry] {
        var history = RandomHistory(seed: seed, isSmall: true)
        for epoch: Int64 in [1, 2, 4] {
            history.begin(epoch: epoch)
            history.extend(by: 20)
        }
        return history.entries
    }
}
