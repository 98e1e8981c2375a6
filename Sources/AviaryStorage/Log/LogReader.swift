import AviaryWire
import NIOCore

/// Reads a log file entry by entry, a window at a time.
///
/// Apache's server treats any unreadable entry as the end of the file. This reader scans past such
/// an entry, so that one corrupt byte cannot silently hide intact entries. Source:
/// FileTxnLog.FileTxnIterator.next, ZooKeeper 3.9.5.
struct LogReader: Sendable {
    private let file: LogFile
    private var window: FileWindow
    /// The offset of the next entry.
    private(set) var offset: Int
    /// The last entry's payload, which stays in the window until the next read.
    private var payloadOffsets = 0..<0

    enum Next {
        case entry(LogEntry)
        /// A final entry that is complete except for its end mark: the last write stopped there.
        case unmarked(LogEntry)
        /// Zeros, or the end of the file.
        case end
        /// A partially written entry.
        case torn
    }

    /// An entry's checksum and extent as its prefix states them, not yet verified.
    private struct Frame {
        let checksum: Int64
        let payload: Range<Int>
        var end: Int { payload.upperBound + 1 }
    }

    /// - Parameter offset: the offset of the first entry to read.
    init(
        _ file: LogFile, at offset: Int = LogFormat.headerByteCount,
        readByteCount: Int = FileWindow.usualByteCount
    ) {
        self.file = file
        self.offset = offset
        window = FileWindow(name: file.name, size: file.size, readByteCount: readByteCount)
    }

    /// The last entry's encoded bytes, without its frame.
    ///
    /// - Precondition: an entry was just read.
    var payload: ByteBuffer {
        precondition(!payloadOffsets.isEmpty, "an entry was read")
        return window.read(payloadOffsets) { bytes in
            var payload = ByteBuffer()
            payload.reserveCapacity(bytes.byteCount)
            payload.writeBytes(bytes)
            return payload
        }
    }

    /// Calls `body` for each entry of the file, with its offset and this reader, until `body`
    /// returns false.
    ///
    /// - Returns: the repair that the file's tail needs if this is the last log; nil if it needs
    ///   none, or `body` stopped.
    mutating func readAll<Files: FileSystem & ~Copyable>(
        _ files: borrowing Files,
        _ body: (LogEntry, _ offset: Int, LogReader) throws(StorageError) -> Bool
    ) throws(StorageError) -> LogRepair? {
        guard try checkHeader(files) else {
            return LogRepair(action: .remove, log: file, offset: 0)
        }
        while true {
            let start = offset
            switch try next(files) {
            case .entry(let entry):
                if try !body(entry, start, self) { return nil }
            case .unmarked(let entry):
                if try !body(entry, start, self) { return nil }
                return LogRepair(action: .mark, log: file, offset: offset)
            case .torn: return LogRepair(action: .cut, log: file, offset: start)
            case .end:
                if start == file.size { return nil }
                return LogRepair(action: .shorten, log: file, offset: start)
            }
        }
    }

    /// Whether a file has any transaction in it.
    static func hasEntries<Files: FileSystem & ~Copyable>(
        _ file: LogFile, in files: borrowing Files
    ) throws(StorageError) -> Bool {
        var reader = LogReader(file)
        guard try reader.checkHeader(files) else { return false }
        switch try reader.next(files) {
        case .entry, .unmarked: return true
        case .end, .torn: return false
        }
    }

    /// - Returns: false if the file was never initialized: it ends, or is all zeros, before the
    ///   header is complete.
    mutating func checkHeader<Files: FileSystem & ~Copyable>(
        _ files: borrowing Files
    ) throws(StorageError) -> Bool {
        let header = LogFormat.header
        if try window.fill(files, from: 0, count: header.count),
            window.integer(at: 0, as: Int32.self) == LogFormat.magic
        {
            return true
        }
        guard let end = try window.endOfContent(files, from: 0) else { return false }
        if end < header.count, try window.fill(files, from: 0, count: end),
            window.read(0..<end, { [UInt8](copying: $0) }) == Array(header[..<end])
        {
            return false
        }
        throw damage(files, "has no valid transaction log header", at: 0)
    }

    mutating func next<Files: FileSystem & ~Copyable>(
        _ files: borrowing Files
    ) throws(StorageError) -> Next {
        guard let frame = try verifiedFrame(files) else { return try judgeEnd(files) }
        return .entry(try take(frame, files))
    }

    /// Reads the next entry, and returns its zxid; nil at the end of the file. Entries up to
    /// `start` are verified only by their checksums, which is much faster than decoding them.
    mutating func nextZxid<Files: FileSystem & ~Copyable>(
        _ files: borrowing Files, decodingAfter start: Zxid
    ) throws(StorageError) -> Zxid? {
        guard let frame = try verifiedFrame(files) else {
            guard case .unmarked(let entry) = try judgeEnd(files) else { return nil }
            return entry.header.zxid
        }
        if frame.payload.count >= LogFormat.smallestPayloadByteCount {
            let place = frame.payload.lowerBound + Self.zxidOffset
            let zxid = Zxid(window.integer(at: place, as: Int64.self))
            if zxid <= start {
                (offset, payloadOffsets) = (frame.end, frame.payload)
                return zxid
            }
        }
        return try take(frame, files).header.zxid
    }

    /// In a payload, the zxid follows the session id and the cxid.
    private static let zxidOffset = 12

    /// Reads the next entry into the window and verifies its checksum; nil if it is incomplete.
    private mutating func verifiedFrame<Files: FileSystem & ~Copyable>(
        _ files: borrowing Files
    ) throws(StorageError) -> Frame? {
        guard let frame = try frame(files),
            try window.fill(
                files, from: offset, count: frame.end - offset),
            window.byte(at: frame.payload.upperBound) == LogFormat.terminator
        else { return nil }
        guard isIntact(frame) else {
            throw damage(files, "has an entry whose checksum does not match its bytes")
        }
        return frame
    }

    /// Reads the next entry's prefix; nil if too few bytes remain, or the length field is still
    /// zero.
    private mutating func frame<Files: FileSystem & ~Copyable>(
        _ files: borrowing Files
    ) throws(StorageError) -> Frame? {
        guard try window.fill(files, from: offset, count: LogFormat.prefixByteCount) else {
            return nil
        }
        let length = Int(window.integer(at: offset + 8, as: Int32.self))
        if length == 0 { return nil }
        if length < 0 { throw damage(files, "has an entry of negative length") }
        let start = offset + LogFormat.prefixByteCount
        return Frame(
            checksum: window.integer(at: offset, as: Int64.self), payload: start..<start + length)
    }

    /// - Precondition: the payload is in the window.
    private func isIntact(_ frame: Frame) -> Bool {
        window.checksum(of: frame.payload) == frame.checksum
    }

    private mutating func take<Files: FileSystem & ~Copyable>(
        _ frame: Frame, _ files: borrowing Files
    ) throws(StorageError) -> LogEntry {
        do throws(WireError) {
            let (entry, _) = try window.decode(frame.payload) { reader throws(WireError) in
                try LogEntry(from: &reader)
            }
            offset = frame.end
            payloadOffsets = frame.payload
            return entry
        } catch {
            throw damage(files, "has a corrupt transaction", cause: "\(error)")
        }
    }

    private func damage<Files: FileSystem & ~Copyable>(
        _ files: borrowing Files, _ what: String, at place: Int? = nil, cause: String? = nil
    ) -> StorageError {
        let place = place ?? offset
        let reason = cause.map { " (\($0))" } ?? ""
        return StorageError(
            .corrupt,
            "\(files.directory)/\(window.name) \(what)\(reason), at offset \(place); restore the "
                + "file from a backup or let another server's data take its place; on a standalone "
                + "server, `aviary data repair` truncates the log and lists what it discards",
            file: window.name, offset: place, cause: cause)
    }
}

// MARK: - Detecting the end of the log

extension LogReader {
    /// Classifies the bytes at which no entry can be read: a clean end, a torn write, or
    /// corruption.
    private mutating func judgeEnd<Files: FileSystem & ~Copyable>(
        _ files: borrowing Files
    ) throws(StorageError) -> Next {
        guard let contentEnd = try window.endOfContent(files, from: offset) else { return .end }
        let frame = try frame(files)
        if let frame, frame.payload.upperBound <= window.size,
            try window.fill(files, from: offset, count: frame.payload.upperBound - offset),
            isIntact(frame)
        {
            if contentEnd <= frame.payload.upperBound { return .unmarked(try take(frame, files)) }
            throw damage(files, "has an entry with a corrupt end mark")
        }
        // A checksum has 32 bits, so a longer one is garbage, and so is the length after it.
        let isGarbage = frame.map { $0.checksum >> 32 != 0 } ?? false
        if try contentEnd > claimedEnd(files) || isGarbage,
            let intact = try findEntry(files, before: contentEnd)
        {
            throw damage(
                files, "has a corrupt entry, followed by an intact one at \(intact)")
        }
        if try isOfAnotherLength(files, before: contentEnd) {
            throw damage(files, "has an entry with a corrupt length")
        }
        return .torn
    }

    /// Where the next entry ends according to its length field.
    mutating func claimedEnd<Files: FileSystem & ~Copyable>(_ files: borrowing Files)
        throws(StorageError) -> Int
    {
        try frame(files)?.end ?? offset + LogFormat.prefixByteCount
    }

    /// Moves past an entry that cannot be read; false if no intact one follows.
    mutating func skipToIntactEntry<Files: FileSystem & ~Copyable>(
        _ files: borrowing Files
    ) throws(StorageError) -> Bool {
        guard let contentEnd = try window.endOfContent(files, from: offset),
            let intact = try findEntry(files, before: contentEnd)
        else { return false }
        offset = intact
        return true
    }

    /// The offset of the first intact entry after the unreadable one.
    private mutating func findEntry<Files: FileSystem & ~Copyable>(
        _ files: borrowing Files, before contentEnd: Int
    ) throws(StorageError) -> Int? {
        var start = offset + 1
        while start + LogFormat.smallestEntryByteCount <= contentEnd {
            guard try window.fill(files, from: start, count: LogFormat.smallestEntryByteCount)
            else { return nil }
            let length = Int(window.integer(at: start + 8, as: Int32.self))
            let end = start + length + LogFormat.frameByteCount
            if window.integer(at: start, as: Int32.self) == 0,
                length >= LogFormat.smallestPayloadByteCount, end <= contentEnd,
                try window.fill(files, from: start, count: end - start),
                window.byte(at: end - 1) == LogFormat.terminator,
                isIntact(
                    Frame(
                        checksum: window.integer(at: start, as: Int64.self),
                        payload: start + LogFormat.prefixByteCount..<end - 1))
            {
                return start
            }
            start += 1
        }
        return nil
    }

    /// Whether the entry would be valid with a different length. If so, the length field is
    /// corrupt, and this is not a torn write.
    private mutating func isOfAnotherLength<Files: FileSystem & ~Copyable>(
        _ files: borrowing Files, before contentEnd: Int
    ) throws(StorageError) -> Bool {
        guard contentEnd - offset >= LogFormat.smallestEntryByteCount,
            try window.fill(files, from: offset, count: contentEnd - offset)
        else { return false }
        let checksum = window.integer(at: offset, as: Int64.self)
        var sums = Adler32()
        for place in offset + LogFormat.prefixByteCount..<contentEnd {
            if sums.value == checksum, window.byte(at: place) == LogFormat.terminator {
                return true
            }
            window.add(place..<place + 1, to: &sums)
        }
        return false
    }
}
