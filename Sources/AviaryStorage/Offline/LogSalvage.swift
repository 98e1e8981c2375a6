package import AviaryCore
import AviaryWire

/// Recovers as much as possible from corrupt logs: all transactions up to the first missing one.
package struct LogSalvage: Sendable {
    /// Bytes of a log that hold no readable transaction.
    package struct Corruption: Hashable, Encodable, Sendable {
        package let file: String
        package let offset: Int
    }

    package private(set) var corruptions: [Corruption] = []
    /// Intact transactions that follow a missing one, and so cannot be applied.
    package private(set) var discardedCount = 0
    /// Whether a corrupt entry follows the last applied entry. If so, a jump to a new epoch is not
    /// accepted, because the corrupt entry may have been the last of the old epoch.
    private var isPastCorruption = false

    package init() {}

    /// - Parameter discard: called with each intact transaction that is left out, in order.
    /// - Returns: the tree with all sessions closed, because their clients may have seen the lost
    ///   transactions.
    package mutating func recover<Files: FileSystem & ~Copyable>(
        snapshots files: borrowing Files, logs logFiles: borrowing Files,
        settings: Recovery.Settings, discard: (LogRecord) -> Void
    ) throws(StorageError) -> DataTree {
        var recovery = Recovery(settings)
        var tree = try recovery.loadNewestSnapshot(in: files)
        try replay(
            LogFile.sorted(try logFiles.list()), in: logFiles, onto: &tree, after: recovery,
            discard: discard)
        return tree
    }

    /// - Parameter recovery: the recovery that loaded the tree.
    mutating func replay<Files: FileSystem & ~Copyable>(
        _ logs: [LogFile], in logFiles: borrowing Files, onto tree: inout DataTree,
        after recovery: Recovery, discard: (LogRecord) -> Void
    ) throws(StorageError) {
        let reach = recovery.start?.reach(of: tree) ?? .zero
        for log in logs.dropFirst(logs.lastIndex { $0.zxid <= tree.lastProcessedZxid } ?? 0) {
            var reader = LogReader(log)
            while let record = try next(&reader, of: log, logFiles) {
                if !apply(record.entry, to: &tree, recovery) { discard(record) }
            }
        }
        guard tree.lastProcessedZxid >= reach else {
            throw StorageError(
                .missing,
                "the newest snapshot, \(recovery.start?.name ?? ""), holds parts of transactions up to \(reach), "
                    + "and the intact log ends at \(tree.lastProcessedZxid); restore that zxid or a "
                    + "backup with aviary restore")
        }
        tree.closeAllSessions()
        tree.recountQuotas()
    }

    /// The next intact transaction, past any corruption.
    private mutating func next<Files: FileSystem & ~Copyable>(
        _ reader: inout LogReader, of log: LogFile, _ files: borrowing Files
    ) throws(StorageError) -> LogRecord? {
        while true {
            let offset = reader.offset
            do throws(StorageError) {
                switch try reader.next(files) {
                case .entry(let entry), .unmarked(let entry):
                    return LogRecord(file: log.name, offset: offset, entry: entry)
                case .end: return nil
                case .torn: break
                }
            } catch {
                if error.code != .corrupt { throw error }
            }
            corruptions.append(Corruption(file: log.name, offset: offset))
            isPastCorruption = true
            guard try reader.skipToIntactEntry(files) else { return nil }
        }
    }

    /// - Returns: whether the tree has the transaction now.
    private mutating func apply(_ entry: LogEntry, to tree: inout DataTree, _ recovery: Recovery)
        -> Bool
    {
        let (zxid, last) = (entry.header.zxid, tree.lastProcessedZxid)
        if zxid > last {
            let lacksEnd =
                zxid.epoch != last.epoch && last < recovery.recordedEnd(before: zxid.epoch)
            let expected = isPastCorruption || lacksEnd ? last.next : zxid.successor(of: last)
            guard discardedCount == 0, zxid == expected else {
                discardedCount += 1
                return false
            }
            tree.apply(entry.header, entry.txn)
        }
        isPastCorruption = false
        return true
    }
}
