package import AviaryWire
import NIOCore

/// Reads committed history from the log, even while it is being appended to.
package enum LogHistory {
    /// Consecutive entries, and the position of the last entry.
    package struct Batch: Sendable {
        package var entries: [Proposal] = []
        package var end: Position?
        /// Nil if the scan has read no entry at or before the start of its range.
        var digestSource: DigestSource?
        /// The entries on both sides of each change of epoch between `digestSource` and the start of the
        /// range. The scan cannot tell whether entries are missing there.
        var epochChanges: [(last: Zxid, next: Zxid)] = []
        /// Whether there are logs before the one in which the scan began.
        var hasEarlierLogs = false
    }

    /// Where to find the tree's digest at the start of a range. A failed write has no digest.
    enum DigestSource: Sendable {
        /// The last entry that is not a failed write.
        case entry(ByteBuffer)
        /// From this zxid on there are only failed writes, and the scan has not read what precedes it.
        case before(Zxid)
    }

    /// A position from which the next read can resume without searching its file. Valid until the
    /// log is truncated or replaced.
    package struct Position: Sendable {
        let zxid: Zxid
        let file: LogFile
        let offset: Int
    }

    /// The outcome of one step of a scan.
    package enum Step: Sendable {
        case unfinished(Scan)
        /// Nil if the log does not reach back far enough, if an entry is missing (ZOOKEEPER-2418),
        /// or if the entries exceed the scan's `limitBytes`.
        case finished(Batch?)
    }

    /// Runs a `Scan` to its end.
    package static func read<Files: FileSystem & ~Copyable>(
        from first: Zxid, through last: Zxid, batchBytes: Int = .max, limitBytes: Int?,
        resumingAt position: Position? = nil, in files: borrowing Files
    ) throws(StorageError) -> Batch? {
        var scan = try Scan(
            first...last, batchBytes: batchBytes, limitBytes: limitBytes, resumingAt: position,
            in: files)
        while true {
            switch try scan.step(in: files) {
            case .unfinished(let rest): scan = rest
            case .finished(let batch): return batch
            }
        }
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
}

/// A bounded queue of the most recently read entries, with no gaps between their zxids.
struct RecentEntries: Sendable {
    private let limit: Int
    private let byteLimit: Int
    /// Dropped entries are nil, and precede `start`.
    private var entries: [Proposal?] = []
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
    var all: [Proposal] { entries.compactMap(\.self) }

    mutating func append(_ entry: Proposal) {
        if let last, !entry.zxid.follows(last) { removeAll() }
        last = entry.zxid
        if entry.zxid.counter == 0 { return }
        entries.append(entry)
        byteCount += entry.bytes.readableBytes
        while entries.count - start > limit || (byteCount > byteLimit && start < entries.count - 1)
        {
            byteCount -= entries[start].take()?.bytes.readableBytes ?? 0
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
