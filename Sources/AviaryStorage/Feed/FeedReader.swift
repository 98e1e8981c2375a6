package import AviaryCore
package import AviaryWire
package import NIOCore
import Zab

/// Reads the committed transactions after a cursor from one member's log. It never skips one.
///
/// Each batch begins at an anchor: the last entry at or before the cursor, or the snapshot that the log
/// continues. The anchor must have the cursor's digest, and every entry must follow the one before it.
package struct FeedReader: Sendable {
    package struct Transaction: Sendable {
        package let entry: LogEntry
        /// The entry as the log stores it.
        package let payload: ByteBuffer
        package let cursor: FeedCursor
    }

    /// A point of the history, and the tree's digest there if it is known.
    private typealias Anchor = (zxid: Zxid, digest: UInt64?)

    /// Everything up to here has been returned.
    package private(set) var cursor: FeedCursor
    private let batchBytes: Int
    /// Whether the cursor is known to be of this member's history.
    private var isVerified: Bool
    /// Nil before the first batch.
    private var position: LogHistory.Position?
    /// How many logs the first batch begins before the cursor's, to get past failed writes.
    private var earlierLogs = 0
    /// A search of the log that takes several steps, and the source at its start.
    private var search: (scan: LogHistory.Scan, source: FeedSource)?

    /// - Parameter isVerified: true if the cursor was taken from this member's tree in this period of service.
    package init(after cursor: FeedCursor, isVerified: Bool = false, batchBytes: Int) {
        self.cursor = cursor
        self.isVerified = isVerified
        self.batchBytes = batchBytes
    }

    /// Whether everything that the source has applied has been returned.
    package func isCurrent(with source: FeedSource) -> Bool { cursor.zxid >= source.applied }

    /// Takes one bounded step.
    ///
    /// - Parameter source: from the same period of service as in earlier calls.
    /// - Returns: the next transactions; none if the reader is current, or is still searching.
    package mutating func next<Files: FileSystem & ~Copyable>(
        _ source: FeedSource, snapshots: borrowing Files, logs: borrowing Files
    ) throws(FeedError) -> [Transaction] {
        let hasOtherID = source.history.map { ![0, $0.value].contains(cursor.history) } ?? false
        // An ensemble draws a new id after an Apache leader, so a later id may continue the cursor's history.
        if hasOtherID, source.history?.epoch ?? 0 <= Int64(cursor.zxid.epoch) { throw foreign }
        do throws(FeedError) {
            return try read(source, snapshots, logs)
        } catch {
            // An id is the nonce of the epoch that drew it, so the lineage has the earlier ids.
            let isUnrelated =
                hasOtherID && !source.lineage.epochs.contains { $0.nonce == cursor.history }
            throw error.kind != .behind && (isUnrelated || predatesHistory(of: source))
                ? foreign : error
        }
    }

    /// Whether the source was bootstrapped or restored after the cursor's epoch. Its id may not show that:
    /// two restores of one tree get the same id.
    private func predatesHistory(of source: FeedSource) -> Bool {
        guard let first = source.lineage.epochs.first, first.nonce != 0, first.base <= .zero else {
            return false
        }
        return cursor.zxid > Zxid(epoch: 1) && first.number > Int64(cursor.zxid.epoch)
    }

    private mutating func read<Files: FileSystem & ~Copyable>(
        _ source: FeedSource, _ snapshots: borrowing Files, _ logs: borrowing Files
    ) throws(FeedError) -> [Transaction] {
        guard cursor.zxid <= source.zxid else {
            if source.isStandalone { throw diverged }
            throw FeedError(
                .behind, "this member is at \(source.zxid), before the cursor at \(cursor.zxid)")
        }
        if isCurrent(with: source) {
            guard cursor.zxid == source.applied || cursor.zxid.beginsEpoch,
                cursor.agrees(with: source.digest)
            else { throw diverged }
            (cursor, isVerified) = (FeedCursor(source), true)
            return []
        }
        guard cursor.zxid < source.logged else { throw Self.diskLags }
        let source = search?.source ?? source
        switch try Self.translatingErrors({ () throws(StorageError) in try scan(source, logs) }) {
        case .unfinished(let rest):
            search = (rest, source)
            return []
        case .finished(let batch):
            guard let batch else { throw expired }
            if position == nil, batch.hasEarlierLogs, case .before? = batch.digestSource {
                earlierLogs = 2 * earlierLogs + 1
                return []
            }
            return try take(batch, source, snapshots)
        }
    }

    private mutating func scan<Files: FileSystem & ~Copyable>(
        _ source: FeedSource, _ logs: borrowing Files
    ) throws(StorageError) -> LogHistory.Step {
        if let search = search.take() { return try search.scan.step(in: logs) }
        let range = (position?.zxid ?? cursor.zxid)...source.logged
        // Usually the entries are in the same file as the last ones, which saves listing the directory.
        // If not, or if the file has grown since it was listed, this attempt finds nothing.
        if let position, !source.logged.beginsEpoch,
            case .finished(let batch?)? = try? LogHistory.Scan(
                continuing: position, through: source.logged, batchBytes: batchBytes
            ).step(in: logs)
        {
            return .finished(batch)
        }
        return try LogHistory.Scan(
            range, batchBytes: batchBytes, limitBytes: nil, resumingAt: position,
            mayLackEnds: true, earlierLogs: position == nil ? earlierLogs : 0, in: logs
        ).step(in: logs)
    }

    private mutating func take<Files: FileSystem & ~Copyable>(
        _ batch: LogHistory.Batch, _ source: FeedSource, _ snapshots: borrowing Files
    ) throws(FeedError) -> [Transaction] {
        var transactions: [Transaction] = []
        transactions.reserveCapacity(batch.entries.count)
        var anchor: Anchor?
        let history = source.history?.value ?? 0
        for logged in batch.entries {
            if logged.zxid <= cursor.zxid {
                anchor = (logged.zxid, try digest(in: batch, source, snapshots))
                continue
            }
            let entry = try decode(logged.bytes)
            let own = FeedCursor(
                history: history, of: entry, after: transactions.last?.cursor ?? cursor)
            transactions.append(Transaction(entry: entry, payload: logged.bytes, cursor: own))
        }
        // Without a later entry, the range ends at the start of an epoch.
        let next = transactions.first?.cursor.zxid ?? source.logged
        if anchor == nil { anchor = try anchoringSnapshot(in: snapshots) }
        guard var last = anchor, try follows(next, last, source, snapshots) else { throw expired }
        guard last.zxid == cursor.zxid || cursor.zxid.beginsEpoch, cursor.agrees(with: last.digest)
        else { throw diverged }
        // Without a digest, only the lineage can vouch for a later epoch.
        if last.zxid < cursor.zxid, last.digest == nil, position == nil,
            case let epochs = source.lineage.epochs.map(\.number),
            epochs.contains(Int64(last.zxid.epoch)), !epochs.contains(Int64(cursor.zxid.epoch))
        {
            throw expired
        }
        for transaction in transactions {
            guard try follows(transaction.cursor.zxid, last, source, snapshots) else {
                throw expired
            }
            last.zxid = transaction.cursor.zxid
            if transaction.entry.header.type != .error {
                last.digest = transaction.entry.treeDigest
            }
        }
        cursor =
            transactions.last?.cursor
            ?? FeedCursor(history: history, zxid: next, unchangedSince: cursor)
        (position, isVerified) = (batch.end, true)
        return transactions
    }

    /// The last snapshot at or before the cursor, if it can vouch for the cursor.
    ///
    /// After a rollback an ensemble may use a zxid again, so that takes a digest. A snapshot from a leader has none.
    private func anchoringSnapshot<Files: FileSystem & ~Copyable>(
        in snapshots: borrowing Files
    ) throws(FeedError) -> Anchor? {
        guard let snapshot = try Self.snapshots(in: snapshots, .zero...cursor.zxid).last else {
            return nil
        }
        // Every history begins with the same tree.
        return isVerified || snapshot.digest != nil || snapshot.zxid == .zero ? snapshot : nil
    }

    /// The tree's digest at the anchor; nil if it was not recorded, or an earlier batch has checked it.
    private func digest<Files: FileSystem & ~Copyable>(
        in batch: LogHistory.Batch, _ source: FeedSource, _ snapshots: borrowing Files
    ) throws(FeedError) -> UInt64? {
        var (place, logged) = (batch.digestSource, UInt64?.none)
        if case .entry(let payload) = place { logged = try decode(payload).treeDigest }
        // Nothing before a gap tells the digest after it.
        for (last, next) in batch.epochChanges {
            if try follows(next, (last, logged), source, snapshots) { continue }
            (place, logged) = (.before(next), nil)
        }
        switch place {
        case .entry: return logged
        case .before(let first) where position == nil:
            guard let snapshot = try anchoringSnapshot(in: snapshots) else { throw expired }
            if snapshot.zxid < first, try !follows(first, snapshot, source, snapshots) {
                throw expired
            }
            return snapshot.digest
        case .before, nil: return nil
        }
    }

    private func decode(_ payload: ByteBuffer) throws(FeedError) -> LogEntry {
        var reader = JuteReader(payload.readableBytesSpan)
        guard let entry = try? LogEntry(from: &reader) else { throw expired }
        return entry
    }

    /// Whether no transaction lies between two points. Across epochs the zxids cannot tell, so the
    /// lineage must agree, and so must every snapshot in between.
    private func follows<Files: FileSystem & ~Copyable>(
        _ next: Zxid, _ last: Anchor, _ source: FeedSource, _ snapshots: borrowing Files
    ) throws(FeedError) -> Bool {
        if next.epoch == last.zxid.epoch { return next == last.zxid.next }
        guard next.counter <= 1, last.zxid >= source.lineage.end(before: next.epoch) else {
            return false
        }
        let between = last.zxid.next...Zxid(epoch: Int64(next.epoch))
        return try Self.snapshots(in: snapshots, between).allSatisfy {
            $0.zxid.beginsEpoch && (last.digest == nil || $0.digest ?? last.digest == last.digest)
        }
    }

    private static func snapshots<Files: FileSystem & ~Copyable>(
        in files: borrowing Files, _ range: ClosedRange<Zxid>
    ) throws(FeedError) -> [Anchor] {
        try translatingErrors { () throws(StorageError) in
            var anchors: [Anchor] = []
            for file in try SnapshotFile.all(in: files) where range.contains(file.zxid) {
                anchors.append((file.zxid, try SnapshotCheck.digest(of: file, files)))
            }
            return anchors
        }
    }

    // MARK: Errors

    static let diskLags = FeedError(.behind, "this member's disk lags behind the quorum")

    private static func translatingErrors<Value>(
        _ body: () throws(StorageError) -> Value
    ) throws(FeedError) -> Value {
        do {
            return try body()
        } catch {
            throw FeedError(
                error.isDamage ? .expired : .behind,
                "this member cannot read its file \(error.file ?? "list"); check it with aviary data verify"
            )
        }
    }

    private var expired: FeedError {
        FeedError(
            .expired,
            "this member's log no longer has the transactions after \(cursor.zxid), or cannot check that cursor; "
                + "if no other member serves it, start again without a cursor, and keep more history with "
                + "autopurge.retainTime")
    }

    private var diverged: FeedError {
        FeedError(
            .diverged,
            "this member's history does not contain the cursor's transaction \(cursor.zxid); start again "
                + "without a cursor")
    }

    private var foreign: FeedError {
        FeedError(
            .diverged,
            "the cursor is from another ensemble, or from before a restore; check the servers, and start "
                + "again without a cursor")
    }
}
