import AviaryWire

/// The end of a log whose last write reached the disk only in part: some sectors are still zero,
/// although later ones may have their data.
///
/// ZooKeeper's format does not mark where a batch begins, so the tail must look like a single one.
/// Anything else is damage. The caller checks the evidence outside this file, such as the commit point.
package enum TornBatch {
    /// What a member knows about the way its last log was written.
    struct Context: Sendable {
        /// The member synced all entries of earlier epochs before it entered this one.
        let currentEpoch: Int64
        /// If so, a log has zeros at its end until it has been synced and closed.
        let preallocates: Bool
    }

    /// The file that exists from the truncation of a torn batch until the member enters an epoch.
    package static let marker = StateFile.tornBatch.name
    /// The smallest unit that a disk writes atomically.
    package static let sectorBytes = 512
    /// A batch holds the transactions that were proposed during the previous sync.
    package static let maximumMilliseconds: Int64 = 2000
    /// The write windows of four members.
    static let maximumBytes = 16 << 20
    /// Every entry begins with this many zeros.
    private static let leadingZeros = 4

    /// Whether a log ends in a torn batch, beginning with the unreadable entry at `offset`.
    ///
    /// - Parameter last: the last transaction before that entry.
    static func begins<Files: FileSystem & ~Copyable>(
        at offset: Int, of log: LogFile, after last: Zxid, _ context: Context,
        in files: borrowing Files
    ) throws(StorageError) -> Bool {
        var window = FileWindow(name: log.name, size: log.size)
        guard let end = try window.endOfContent(files, from: offset), end - offset <= maximumBytes,
            try window.fill(
                files, from: offset, count: min(end + 2 * sectorBytes, log.size) - offset)
        else { return false }
        var reader = LogReader(log, at: offset)
        var intact: [TxnHeader] = []
        while reader.offset < end {
            let start = reader.offset
            let next = try read(&reader, files)
            if case .entry(let entry) = next {
                intact.append(entry.header)
                if context.preallocates, reader.offset == log.size { return false }
            } else if next != nil, start > offset {
                break
            } else {
                let resumes = try reader.skipToIntactEntry(files)
                // If the entry is merely incomplete, the zeros after the last data belong to it.
                let limit = next == nil ? end : max(end, try reader.claimedEnd(files))
                guard
                    hasZeroedSector(
                        in: start..<(resumes ? reader.offset : min(limit, window.end)), of: window)
                else { return false }
                if !resumes { break }
            }
        }
        let times = intact.map(\.time)
        return intact.allSatisfy {
            $0.zxid > last && $0.zxid.epoch == intact[0].zxid.epoch
                && $0.zxid.epoch >= context.currentEpoch
        } && (times.max() ?? 0) &- (times.min() ?? 0) <= maximumMilliseconds
    }

    /// Returns when the marker is durable.
    static func mark<Files: FileSystem & ~Copyable>(in files: inout Files) throws(StorageError) {
        try files.replace(
            marker,
            with: "This member's last batch was torn, so it defers to voters that still have it.\n")
    }

    /// - Returns: nil for a corrupt entry.
    private static func read<Files: FileSystem & ~Copyable>(
        _ reader: inout LogReader, _ files: borrowing Files
    ) throws(StorageError) -> LogReader.Next? {
        do throws(StorageError) {
            return try reader.next(files)
        } catch {
            if error.code != .corrupt { throw error }
            return nil
        }
    }

    /// Whether an unreadable stretch includes a sector of zeros. Its first sector may also hold the
    /// end of the previous batch, so only the rest of that sector has to be zero.
    private static func hasZeroedSector(in stretch: Range<Int>, of window: FileWindow) -> Bool {
        let first = stretch.lowerBound - stretch.lowerBound % sectorBytes
        return stride(from: first, to: stretch.upperBound, by: sectorBytes).contains { start in
            let sector = max(start, stretch.lowerBound)..<start + sectorBytes
            return sector.count > leadingZeros && sector.upperBound <= window.end
                && window.read(sector) { $0.lastNonZero == nil }
        }
    }
}
