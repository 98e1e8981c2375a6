package import AviaryWire

/// The fact that the tree was at this transaction at this time.
package struct Checkpoint: Hashable, Sendable {
    package let zxid: Zxid
    /// Since 1970.
    package let milliseconds: Int64

    package init(_ zxid: Zxid, milliseconds: Int64) {
        self.zxid = zxid
        self.milliseconds = milliseconds
    }

    /// Nil unless the line's checksum is right.
    init?(line: some StringProtocol) {
        let words = line.split(whereSeparator: \.isWhitespace)
        guard words.count == 3, let zxid = Int64(words[0].dropFirst(2), radix: 16),
            let milliseconds = Int64(words[1])
        else { return nil }
        self.init(Zxid(zxid), milliseconds: milliseconds)
        guard self.line == words.joined(separator: " ") else { return nil }
    }

    var line: String {
        let text = "0x\(zxid.hexadecimal) \(milliseconds)"
        let bytes = Array(text.utf8)
        return "\(text) \(String(Adler32.checksum(bytes.raw), radix: 16))"
    }
}

/// The points at which a continuous backup began, or closed a log. They date its snapshots, and reveal
/// a missing log.
package enum CheckpointFile {
    package static let name = StateFile.checkpoints.name
    private static let maximumBytes = 16 << 20

    /// Oldest first, without damaged lines.
    package static func load<Files: FileSystem & ~Copyable>(
        from files: borrowing Files
    ) throws(StorageError) -> [Checkpoint] {
        let text = try files.text(of: name, limit: maximumBytes) ?? ""
        let lines = Substring(text.utf8.withoutByteOrderMark).split(whereSeparator: \.isNewline)
        return lines.compactMap { Checkpoint(line: $0) }
    }

    package static func save<Files: FileSystem & ~Copyable>(
        _ checkpoints: [Checkpoint], in files: inout Files
    ) throws(StorageError) {
        try files.replace(name, with: checkpoints.map { $0.line + "\n" }.joined())
    }
}

extension LogFile {
    /// The logs that may have transactions after a snapshot.
    ///
    /// - Parameter checkpoints: the zxids at which a log is known to end.
    static func after(_ snapshot: Zxid, in logs: [LogFile], checkpoints: Set<Zxid>) -> ArraySlice<
        LogFile
    > {
        let later = logs.drop { $0.zxid <= snapshot }
        let isRolled = checkpoints.contains(snapshot) || later.first?.zxid == snapshot.next
        return isRolled ? later : logs.suffix(later.count + 1)
    }

    /// The time of the first transaction, without verifying its checksum; nil if it cannot be read.
    func firstTime<Files: FileSystem & ~Copyable>(in files: borrowing Files) -> Int64? {
        let offset = LogFormat.headerByteCount + LogFormat.prefixByteCount
        guard
            let bytes = try? files.read(name, at: offset, count: LogFormat.smallestPayloadByteCount)
        else { return nil }
        var reader = JuteReader(bytes.raw)
        let header = try? TxnHeader(from: &reader)
        return header?.zxid == zxid ? header?.time : nil
    }
}
