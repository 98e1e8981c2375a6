package import AviaryText
package import AviaryWire

/// A transaction and its location in the log.
package struct LogRecord: Hashable, Sendable {
    package let file: String
    /// The byte offset of the entry in its file.
    package let offset: Int
    package let entry: LogEntry
}

/// Iterates over the transaction logs of a directory, even while a server writes them.
package struct LogCursor: Sendable {
    private var reader: LogReader?
    private var current: LogFile?
    private var ahead: [LogFile]
    /// Whether the header of the current file was seen.
    private var isBegun = false
    /// Whether the cursor tails a live log. If so, an entry is withheld until its end mark has been
    /// written.
    private let isFollowing: Bool
    /// The newest log that was listed.
    private var newest: LogFile?
    /// The repairs needed by the files that did not end with a complete entry.
    package private(set) var ends: [LogRepair] = []

    /// - Parameters:
    ///   - names: the files to read; nil means all logs.
    ///   - zxid: logs that end before this zxid are skipped.
    ///   - following: whether `refresh` will be called to read later appends.
    package init<Files: FileSystem & ~Copyable>(
        _ files: borrowing Files, names: [String]? = nil, from zxid: Zxid = .zero,
        following: Bool = false
    ) throws(StorageError) {
        let chosen = try LogFile.settled(in: files, named: names)
        ahead = Array(chosen.dropFirst(chosen.lastIndex { $0.zxid <= zxid } ?? 0))
        isFollowing = following
        newest = ahead.last
    }

    /// The next transaction; nil if there is none, or none yet.
    ///
    /// - Throws: `corrupt`, leaving the position unchanged so that the call can be retried.
    package mutating func next<Files: FileSystem & ~Copyable>(
        _ files: borrowing Files
    ) throws(StorageError) -> LogRecord? {
        while let file = current ?? advance() {
            guard var reader = try begin(file, files) else {
                if isFollowing && ahead.isEmpty { return nil }
                end(LogRepair(action: .remove, log: file, offset: 0))
                continue
            }
            let offset = reader.offset
            let next = try reader.next(files)
            switch next {
            case .entry(let entry):
                self.reader = reader
                return LogRecord(file: file.name, offset: offset, entry: entry)
            case .unmarked(let entry):
                if isFollowing && ahead.isEmpty { return nil }
                end(LogRepair(action: .mark, log: file, offset: reader.offset))
                return LogRecord(file: file.name, offset: offset, entry: entry)
            case .torn, .end:
                if isFollowing && ahead.isEmpty { return nil }
                let isTorn = if case .torn = next { true } else { false }
                end(LogRepair(action: isTorn ? .cut : .shorten, log: file, offset: offset))
            }
        }
        return nil
    }

    private mutating func advance() -> LogFile? {
        if ahead.isEmpty { return nil }
        current = ahead.removeFirst()
        reader = nil
        isBegun = false
        return current
    }

    /// A reader positioned past the file's header; nil if the file has none yet.
    private mutating func begin<Files: FileSystem & ~Copyable>(
        _ file: LogFile, _ files: borrowing Files
    ) throws(StorageError) -> LogReader? {
        var reader = self.reader ?? LogReader(file)
        if !isBegun {
            isBegun = try reader.checkHeader(files)
            if !isBegun { return nil }
        }
        self.reader = reader
        return reader
    }

    private mutating func end(_ repair: LogRepair) {
        if repair.action != .shorten { ends.append(repair) }
        current = nil
        reader = nil
    }

    // MARK: Following

    /// Picks up newly written data; false if there is none.
    package mutating func refresh<Files: FileSystem & ~Copyable>(
        _ files: borrowing Files
    ) throws(StorageError) -> Bool {
        let logs = try LogFile.settled(in: files)
        let later = logs.filter { log in newest.map { log.zxid > $0.zxid } ?? true }
        ahead += later
        newest = later.last ?? newest
        guard let current else { return !later.isEmpty }
        guard let now = logs.first(where: { $0.name == current.name }) else {
            // The log was purged; continue with the later ones.
            end(LogRepair(action: .shorten, log: current, offset: 0))
            return !later.isEmpty
        }
        let offset = reader?.offset ?? LogFormat.headerByteCount
        let isLonger = isBegun ? try hasContent(now, at: offset, files) : true
        self.current = now
        reader = isBegun ? LogReader(now, at: offset) : nil
        return isLonger || !later.isEmpty
    }

    /// Checks only an entry prefix, so that the preallocated zeros are not read on every poll.
    private func hasContent<Files: FileSystem & ~Copyable>(
        _ file: LogFile, at offset: Int, _ files: borrowing Files
    ) throws(StorageError) -> Bool {
        let bytes = try files.read(file.name, at: offset, count: LogFormat.prefixByteCount)
        return bytes.contains { $0 != 0 }
    }
}

extension LogCursor {
    /// A transaction's timestamp; nil if the logs lack the transaction, or are damaged before it.
    package static func time<Files: FileSystem & ~Copyable>(
        of zxid: Zxid, in files: borrowing Files
    ) throws(StorageError) -> Timestamp? {
        do throws(StorageError) {
            var cursor = try LogCursor(files, from: zxid)
            while let record = try cursor.next(files) {
                let header = record.entry.header
                if header.zxid == zxid { return Timestamp(milliseconds: header.time) }
                if header.zxid > zxid { return nil }
            }
            return nil
        } catch {
            if error.code == .corrupt { return nil }
            throw error
        }
    }
}
