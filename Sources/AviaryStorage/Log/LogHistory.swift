package import AviaryWire
package import NIOCore

/// An encoded entry, as stored in the log and sent in a proposal: header, record and digest.
package struct LoggedEntry: Hashable, Sendable {
    package let zxid: Zxid
    package let payload: ByteBuffer

    package init(zxid: Zxid, payload: ByteBuffer) {
        self.zxid = zxid
        self.payload = payload
    }
}

/// Reads committed history from the log, even while it is being appended to.
package enum LogHistory {
    /// Consecutive entries, and the position of the last entry.
    package struct Batch: Sendable {
        package var entries: [LoggedEntry] = []
        package var end: Position?
    }

    /// A position from which the next read can resume without searching its file. Valid until the
    /// log is truncated or replaced.
    package struct Position: Sendable {
        fileprivate let zxid: Zxid
        fileprivate let file: String
        fileprivate let offset: Int
    }

    /// Reads from the last entry at or before `first` towards `last`, to synchronize a learner.
    ///
    /// Nothing after `last` is read, since it may be half written. Source:
    /// LearnerHandler.syncFollower and queueCommittedProposals, ZooKeeper 3.9.5.
    ///
    /// - Precondition: `last` is durable.
    /// - Parameters:
    ///   - batchBytes: the batch ends as soon as its entries after `first` reach this total size.
    ///   - limitBytes: the maximum size of all entries through `last`. If nil, entries after the
    ///     batch are not checked.
    /// - Returns: nil if the log does not reach back that far, if an entry is missing
    ///   (ZOOKEEPER-2418), or if the entries exceed `limitBytes`.
    package static func read<Files: FileSystem & ~Copyable>(
        from first: Zxid, through last: Zxid, batchBytes: Int = .max, limitBytes: Int?,
        resumingAt position: Position? = nil, in files: borrowing Files
    ) throws(StorageError) -> Batch? {
        precondition(first <= last, "a history goes forward")
        let logs = try LogFile.settled(in: files)
        guard let start = logs.lastIndex(where: { $0.zxid <= first }) else { return nil }
        var run = Run(first: first, last: last, batchBytes: batchBytes, limitBytes: limitBytes)
        for log in logs.dropFirst(start) where !run.isEnded {
            do throws(StorageError) {
                let resumes = position?.zxid == first && position?.file == log.name
                try run.read(log, from: resumes ? position?.offset : nil, files)
            } catch {
                // The log may have been purged since it was listed.
                let isGone = try !files.list().contains { $0.name == log.name }
                if error.code == .failed && isGone { return nil }
                throw error
            }
        }
        return run.isEnded && !run.isBroken ? run.batch : nil
    }

    /// Whether the log has every transaction after `first` through `last`. O(size of the logs in
    /// that range).
    static func leads<Files: FileSystem & ~Copyable>(
        from first: Zxid, to last: Zxid, in files: borrowing Files
    ) throws(StorageError) -> Bool {
        let logs = LogFile.sorted(try files.list())
        var reached = first
        var isBroken = false
        for log in logs.dropFirst(logs.lastIndex { $0.zxid <= first } ?? 0) {
            if reached >= last || isBroken { break }
            var reader = LogReader(log)
            _ = try reader.readAll(files) { entry, _, _ in
                let zxid = entry.header.zxid
                if zxid <= reached { return true }
                isBroken = zxid != zxid.successor(of: reached)
                if !isBroken { reached = zxid }
                return !isBroken && reached < last
            }
        }
        return reached == last
    }

    private struct Run {
        let first: Zxid
        let last: Zxid
        let batchBytes: Int
        let limitBytes: Int?
        var batch = Batch()
        var reached: Zxid?
        /// The size of the entry at or before `first`, and the total size of the entries after it.
        var byteCounts = (first: 0, rest: 0)
        var isBroken = false

        var isEnded: Bool {
            isBroken || reached == last || limitBytes == nil && byteCounts.rest >= batchBytes
        }

        mutating func read<Files: FileSystem & ~Copyable>(
            _ log: LogFile, from offset: Int?, _ files: borrowing Files
        ) throws(StorageError) {
            var reader = LogReader(log, at: offset ?? LogFormat.headerByteCount)
            _ = try reader.readAll(files) { entry, offset, reader in
                take(Position(zxid: entry.header.zxid, file: log.name, offset: offset), reader)
                return !isEnded
            }
        }

        private mutating func take(_ position: Position, _ reader: LogReader) {
            let zxid = position.zxid
            if let reached, zxid <= reached { return }
            guard zxid <= first || zxid <= last && reached.map(zxid.follows) == true else {
                isBroken = true
                return
            }
            reached = zxid
            let entry = LoggedEntry(zxid: zxid, payload: reader.payload)
            if zxid <= first {
                batch.entries.removeAll(keepingCapacity: true)
                byteCounts.first = entry.payload.readableBytes
            }
            if byteCounts.rest < batchBytes {
                batch.entries.append(entry)
                batch.end = position
            }
            if zxid > first { byteCounts.rest += entry.payload.readableBytes }
            isBroken = zxid >= first && byteCounts.first + byteCounts.rest > limitBytes ?? .max
        }
    }
}

/// A bounded queue of the most recently read entries, with no gaps between their zxids.
struct RecentEntries: Sendable {
    private let limit: Int
    private let byteLimit: Int
    /// Dropped entries are nil, and precede `start`.
    private var entries: [LoggedEntry?] = []
    private var start = 0
    private var byteCount = 0
    private(set) var last: Zxid?

    /// - Parameter byteLimit: the last entry is kept even if it is larger.
    init(limit: Int, byteLimit: Int) {
        precondition(limit >= 0, "there are no fewer than no entries")
        self.limit = limit
        self.byteLimit = byteLimit
    }

    /// The entries, in zxid order.
    var all: [LoggedEntry] { entries.compactMap(\.self) }

    mutating func append(_ entry: LoggedEntry) {
        if let last, !entry.zxid.follows(last) { removeAll() }
        last = entry.zxid
        if entry.zxid.counter == 0 { return }
        entries.append(entry)
        byteCount += entry.payload.readableBytes
        while entries.count - start > limit || (byteCount > byteLimit && start < entries.count - 1)
        {
            byteCount -= entries[start].take()?.payload.readableBytes ?? 0
            start += 1
        }
        if start > entries.count / 2 {
            entries.removeFirst(start)
            start = 0
        }
    }

    mutating func removeAll() {
        entries.removeAll()
        (start, byteCount) = (0, 0)
        last = nil
    }
}
