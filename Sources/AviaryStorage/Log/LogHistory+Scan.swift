package import AviaryWire
import NIOCore

extension LogHistory {
    /// Reads one batch for a learner or a stream, from the last entry at or before the start of a range.
    ///
    /// Finding that entry and checking the range can mean reading gigabytes. A scan therefore runs
    /// in bounded steps, between which its caller can report progress, serve other learners or
    /// abandon it. Nothing after the range is read, since it may be half written.
    ///
    /// Source: LearnerHandler.syncFollower and queueCommittedProposals, ZooKeeper 3.9.5.
    package struct Scan: Sendable {
        private let first: Zxid
        private let last: Zxid
        private let batchBytes: Int
        private let limitBytes: Int?
        private let mayLackEnds: Bool
        /// The log being read, and those after it.
        private var logs: ArraySlice<LogFile>
        /// Nil until the current log's header has been checked.
        private var reader: LogReader?
        private var batch = Batch()
        private var reached: Zxid?
        /// The size of the entry at or before `first`, and the total size of the entries after it.
        private var byteCounts = (first: 0, rest: 0)
        /// The size of the entries that the current step has read, but left out of the batch.
        private var skippedBytes = 0
        private var isBroken = false

        /// A stream at the end of the log needs only a few entries at a time.
        private static let tailReadByteCount = 32 << 10

        /// - Precondition: the end of the range is durable.
        /// - Parameters:
        ///   - batchBytes: the batch ends as soon as the entries after its first reach this size.
        ///   - limitBytes: the maximum size of all entries in the range. If nil, entries after the
        ///     batch are not checked.
        ///   - mayLackEnds: the log may begin after the range does, and the range may end at the
        ///     start of an epoch. The caller then checks that nothing is missing at either end.
        ///   - earlierLogs: how many logs to read before the one that has the start of the range.
        package init<Files: FileSystem & ~Copyable>(
            _ range: ClosedRange<Zxid>, batchBytes: Int, limitBytes: Int?,
            resumingAt position: Position?, mayLackEnds: Bool = false, earlierLogs: Int = 0,
            in files: borrowing Files
        ) throws(StorageError) {
            precondition(batchBytes > 0, "each step makes progress")
            first = range.lowerBound
            last = range.upperBound
            self.batchBytes = batchBytes
            self.limitBytes = limitBytes
            self.mayLackEnds = mayLackEnds
            let all = try LogFile.settled(in: files).prefix { $0.zxid <= range.upperBound }
            let start = all.lastIndex { $0.zxid <= range.lowerBound }.map {
                max(0, $0 - earlierLogs)
            }
            logs = all.dropFirst(start ?? (mayLackEnds ? 0 : all.count))
            batch.hasEarlierLogs = (start ?? 0) > 0
            if let position, position.zxid == first, let log = logs.first,
                log.name == position.file.name
            {
                reader = LogReader(log, at: position.offset)
            }
        }

        /// Reads on in one file, up to the size that it had when it was listed.
        init(continuing position: Position, through last: Zxid, batchBytes: Int) {
            (first, self.last, self.batchBytes) = (position.zxid, last, batchBytes)
            (limitBytes, mayLackEnds) = (nil, false)
            logs = [position.file]
            reader = LogReader(
                position.file, at: position.offset, readByteCount: Self.tailReadByteCount)
        }

        /// Reads at most the batch, and about `batchBytes` of other entries.
        package func step<Files: FileSystem & ~Copyable>(
            in files: borrowing Files
        ) throws(StorageError) -> Step {
            var scan = self
            scan.skippedBytes = 0
            while !scan.isFinished {
                guard let log = scan.logs.first else {
                    return .finished(endsWithEpoch ? scan.batch : nil)
                }
                guard scan.skippedBytes < batchBytes else { return .unfinished(scan) }
                do throws(StorageError) {
                    try scan.readEntry(of: log, files)
                } catch {
                    // The log may have been purged since it was listed.
                    let isGone = try !files.list().contains { $0.name == log.name }
                    if error.code == .failed && isGone { return .finished(nil) }
                    throw error
                }
            }
            return .finished(scan.isBroken ? nil : scan.batch)
        }

        private var endsWithEpoch: Bool { mayLackEnds && last.beginsEpoch }

        private var isFinished: Bool {
            isBroken || reached == last || limitBytes == nil && byteCounts.rest >= batchBytes
        }

        /// Reads the next entry, or moves on to the next log.
        private mutating func readEntry<Files: FileSystem & ~Copyable>(
            of log: LogFile, _ files: borrowing Files
        ) throws(StorageError) {
            let isOpen = self.reader != nil
            var reader = self.reader.take() ?? LogReader(log)
            if !isOpen, try !reader.checkHeader(files) { return logs.removeFirst(1) }
            let offset = reader.offset
            guard let zxid = try reader.nextZxid(files, decodingAfter: first) else {
                return logs.removeFirst(1)
            }
            if zxid > last, endsWithEpoch { return logs.removeAll() }
            take(reader.payload, at: Position(zxid: zxid, file: log, offset: offset))
            self.reader = reader
        }

        private mutating func take(_ payload: ByteBuffer, at position: Position) {
            let zxid = position.zxid
            if let reached, zxid <= reached {
                skippedBytes += payload.readableBytes
                return
            }
            guard zxid <= first || zxid <= last && reached.map(zxid.follows) ?? mayLackEnds else {
                isBroken = true
                return
            }
            let previous = exchange(&reached, with: zxid)
            if zxid <= first {
                trackDigest(of: payload, at: zxid, after: previous)
                batch.entries.removeAll(keepingCapacity: true)
                skippedBytes += exchange(&byteCounts.first, with: payload.readableBytes)
            }
            if byteCounts.rest < batchBytes {
                batch.entries.append(Proposal(zxid: zxid, bytes: payload))
                batch.end = position
            } else {
                skippedBytes += payload.readableBytes
            }
            if zxid > first { byteCounts.rest += payload.readableBytes }
            isBroken = zxid >= first && byteCounts.first + byteCounts.rest > limitBytes ?? .max
        }

        private mutating func trackDigest(
            of payload: ByteBuffer, at zxid: Zxid, after previous: Zxid?
        ) {
            let hasFailed = Self.isFailedWrite(payload)
            if hasFailed, let previous, zxid.follows(previous) {
                if zxid.epoch != previous.epoch { batch.epochChanges.append((previous, zxid)) }
            } else {
                batch.digestSource = hasFailed ? .before(zxid) : .entry(payload)
                batch.epochChanges = []
            }
        }

        private static func isFailedWrite(_ payload: ByteBuffer) -> Bool {
            var reader = JuteReader(payload.readableBytesSpan)
            return (try? TxnHeader(from: &reader))?.type == .error
        }
    }
}
