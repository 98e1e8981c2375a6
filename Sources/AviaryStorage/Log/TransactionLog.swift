package import AviaryWire

/// Writes ZooKeeper's transaction log: files `log.<zxid>` of a header and framed, checksummed
/// entries, with preallocated space.
///
/// After an error the appended entries are kept, and `flush` may be retried. The file's contents
/// after the last successful sync are then unknown: a failed fsync may lose data even if the next
/// fsync succeeds. So the file is truncated to the last synced position, and the entries go to a
/// new file.
///
/// Source: FileTxnLog, ZooKeeper 3.9.5, which exits at the first error. Nothing may be acknowledged
/// before `flush` has returned.
package struct TransactionLog<Files: FileSystem & ~Copyable>: ~Copyable {
    var files: Files
    private let preallocateBytes: Int
    private let sizeLimitBytes: Int
    private var current: Segment?
    /// The zxid in the name of the file that was opened last.
    private var lastOpened: Zxid?
    /// The zxid of the last appended transaction.
    package private(set) var lastZxid: Zxid
    /// Entries that are appended but not known to be durable. They are flushed as one batch.
    private var pending = LogBatch()
    /// The zxid of the first pending entry.
    private var firstPending: Zxid?
    /// An operation on the current file has failed.
    private var isSuspect = false

    private struct Segment {
        let name: String
        /// Bytes written.
        var position = 0
        /// The file's size, including preallocated space.
        var size = 0
    }

    /// - Parameters:
    ///   - preallocateBytes: the size by which a file is extended at a time; 0 disables
    ///     preallocation.
    ///   - sizeLimitBytes: the log is rolled once a file exceeds this; 0 means no limit.
    ///   - lastZxid: the last zxid in the log, as recovered.
    package init(
        files: consuming Files, preallocateBytes: Int, sizeLimitBytes: Int, lastZxid: Zxid
    ) {
        self.files = files
        self.preallocateBytes = preallocateBytes
        self.sizeLimitBytes = sizeLimitBytes
        self.lastZxid = lastZxid
    }

    /// The size of the entries that the next `flush` writes.
    package var pendingByteCount: Int { pending.byteCount }

    /// The file that was written last; nil before the first write, and while entries await a `flush`.
    package var newest: NewestLog? {
        guard let lastOpened, firstPending == nil else { return nil }
        return NewestLog(first: lastOpened, reached: lastZxid)
    }

    /// Whether the next transaction goes into the file that was written last.
    package var isOpen: Bool { current != nil }

    /// Buffers a transaction for the next `flush`.
    ///
    /// - Precondition: the zxid is higher than all before it.
    package mutating func append(zxid: Zxid, payload: RawSpan) {
        advance(to: zxid)
        pending.append(copying: payload)
    }

    /// Like `append(zxid:payload:)` for each proposal.
    ///
    /// - Precondition: the run is not empty.
    package mutating func append(_ run: ProposalRun) {
        advance(to: run.first)
        lastZxid = run.last
        pending.append(run)
    }

    private mutating func advance(to zxid: Zxid) {
        precondition(zxid > lastZxid, "transactions are logged in order")
        firstPending = firstPending ?? zxid
        lastZxid = zxid
    }

    /// Returns when everything appended is durable.
    package mutating func flush() throws(StorageError) {
        if isSuspect { try abandon() }
        guard let firstPending else { return }
        do throws(StorageError) {
            if current == nil { try open(firstPending) }
            try writePending()
        } catch {
            isSuspect = true
            throw error
        }
        if let current, sizeLimitBytes > 0, max(current.size, current.position) > sizeLimitBytes {
            try roll()
        }
    }

    /// Flushes and closes the current file. The next transaction opens a new file.
    package mutating func roll() throws(StorageError) {
        try flush()
        guard let segment = current else { return }
        do throws(StorageError) {
            if segment.size > segment.position {
                try files.truncate(segment.name, to: segment.position)
            }
            try files.close(segment.name)
        } catch {
            isSuspect = true
            throw error
        }
        current = nil
    }

    /// Resets the last zxid. The next transaction, with any later zxid, opens a new file.
    ///
    /// - Precondition: the log was rolled.
    mutating func restart(after zxid: Zxid) {
        precondition(current == nil, "the file before is closed")
        precondition(firstPending == nil, "nothing waits to be written")
        lastZxid = zxid
        lastOpened = nil
    }

    /// Truncates a file to its last synced position after an error, and closes it.
    private mutating func abandon() throws(StorageError) {
        if let segment = current {
            try files.truncate(segment.name, to: segment.position)
            try files.sync(segment.name)
            try files.close(segment.name)
            current = nil
        }
        isSuspect = false
    }

    private mutating func writePending() throws(StorageError) {
        guard var segment = current else { preconditionFailure("there is a file to write to") }
        let end = segment.position + pending.byteCount
        if preallocateBytes > 0 && end + LogFormat.reserveByteCount >= segment.size {
            repeat {
                segment.size += preallocateBytes
            } while end + LogFormat.reserveByteCount >= segment.size
            try files.extend(segment.name, to: segment.size)
        }
        try pending.write(to: segment.name, at: segment.position, in: &files)
        try files.sync(segment.name)
        segment.position = end
        current = segment
        firstPending = nil
        pending.clear()
    }

    /// The name and header are synced before space is preallocated, so a crash cannot leave a
    /// preallocated file without a header.
    private mutating func open(_ zxid: Zxid) throws(StorageError) {
        let name = FileNames.log(zxid)
        if let entry = try files.list().first(where: { $0.name == name }),
            let file = LogFile(entry), try LogReader.hasEntries(file, in: files)
        {
            throw StorageError(
                .misplaced,
                "\(files.directory)/\(name) already holds transactions and must not be "
                    + "overwritten; move it away if it does not belong here", file: name)
        }
        let header = LogFormat.header
        try files.create(name)
        try files.write(header.raw, to: name, at: 0)
        try files.sync(name)
        try files.syncDirectory()
        current = Segment(name: name, position: header.count, size: header.count)
        lastOpened = zxid
    }
}

extension TransactionLog: Sendable where Files: Sendable & ~Copyable {}

/// The constants of a log file.
enum LogFormat {
    /// "ZKLG".
    static let magic: Int32 = 0x5a4b_4c47
    /// Magic, version 2 and a database id of 0.
    static let header: [UInt8] = [0x5a, 0x4b, 0x4c, 0x47, 0, 0, 0, 2, 0, 0, 0, 0, 0, 0, 0, 0]
    static let headerByteCount = 16
    /// The size of the checksum and length that precede the payload.
    static let prefixByteCount = 12
    static let terminator = UInt8(ascii: "B")
    /// The bytes of framing around an entry's payload.
    static let frameByteCount = prefixByteCount + 1
    /// The size of a transaction header with no record.
    static let smallestPayloadByteCount = 32
    static let smallestEntryByteCount = smallestPayloadByteCount + frameByteCount
    /// Space that is always kept free at the end of a file, so that it ends in zeros.
    static let reserveByteCount = 4096
}
