package import AviaryCore
import AviaryText
package import AviaryWire
import NIOCore

/// Produces the bytes of one stream in bounded pieces: the tree if there is no cursor, then the
/// transactions, and progress marks in between. docs/changes.md describes the lines.
package struct FeedStream: Sendable {
    package enum Format: Hashable, Sendable {
        /// One line for each node and transaction of a subtree.
        case changes(Path)
        /// A snapshot file and log entries. Each piece follows a line that gives its size.
        case backup

        package var path: Path { if case .changes(let path) = self { path } else { .root } }
    }

    private enum Stage: Sendable {
        /// Until `begin`.
        case needsTree
        /// Until the last node, or the last piece, has been produced.
        case listing(SubtreeWalk, FeedCursor)
        case sendingSnapshot(SnapshotContent, FeedCursor)
        case following(FeedReader)
        /// After `dropTree`.
        case interrupted
    }

    package static let markIntervalMilliseconds: Int64 = 1000
    package static let defaultBatchBytes = 128 << 10
    /// A backup is not in sync if its member's last sync with the leader began earlier than this.
    private static let maximumConfirmationAgeMilliseconds: Int64 = 3000

    package let format: Format
    private let batchBytes: Int
    private var stage: Stage
    private var servingSince: Int64?
    private var logged = LoggedSource()
    /// When the next progress mark is due, in monotonic milliseconds.
    private var markDue: Int64
    private var hasBeenCurrent = false
    /// The stream has everything up to this time, in milliseconds since 1970.
    private var reachedTime: Int64?
    private var lines = FeedLines()
    private var confirmation: FeedConfirmation?

    package init(
        _ format: Format, after cursor: FeedCursor?, batchBytes: Int = defaultBatchBytes,
        at now: Now
    ) {
        self.format = format
        self.batchBytes = batchBytes
        stage =
            cursor.map { .following(FeedReader(after: $0, batchBytes: batchBytes)) } ?? .needsTree
        markDue = now.monotonicMilliseconds + Self.markIntervalMilliseconds
    }

    package var needsTree: Bool { if case .needsTree = stage { true } else { false } }

    /// Whether the stream keeps an old version of the tree in memory.
    package var holdsTree: Bool {
        switch stage {
        case .listing, .sendingSnapshot: true
        case .needsTree, .following, .interrupted: false
        }
    }

    /// The zxid after which the stream still needs the log.
    package var neededLog: Zxid? {
        switch stage {
        case .listing(_, let cursor), .sendingSnapshot(_, let cursor): cursor.zxid
        case .following(let reader): reader.cursor.zxid
        case .needsTree, .interrupted: nil
        }
    }

    /// Frees the old tree at once. The stream ends with its next step.
    package mutating func dropTree() {
        if holdsTree { stage = .interrupted }
    }

    /// Whether there is nothing to produce before the source changes or a mark is due.
    package func isIdle(with source: FeedSource?, at now: Now) -> Bool {
        guard let source, now.monotonicMilliseconds < markDue else { return false }
        switch stage {
        case .needsTree: return true
        case .listing, .sendingSnapshot, .interrupted: return false
        case .following(let reader):
            guard source.servingSince == servingSince else { return false }
            let goal = logged.isWaiting(with: source) ? logged.latest?.source : source
            return goal.map { hasBeenCurrent && reader.isCurrent(with: $0) } ?? true
        }
    }

    /// - Parameter walk: over the format's path, taken together with `source`.
    package mutating func begin(with walk: SubtreeWalk, _ source: FeedSource, at now: Now) {
        precondition(needsTree, "a stream has at most one tree")
        precondition(walk.tree.zxid == source.zxid, "the cursor is the tree's")
        lines.addReset(at: source.zxid)
        reachedTime = now.wallMilliseconds
        stage =
            format == .backup
            ? .sendingSnapshot(SnapshotContent(walk.tree), FeedCursor(source))
            : .listing(walk, FeedCursor(source))
    }

    /// Takes one bounded step, and returns its output, which may be empty.
    ///
    /// - Parameters:
    ///   - source: nil if the member has no quorum.
    ///   - now: no later than when `source` was taken.
    package mutating func next<Files: FileSystem & ~Copyable>(
        _ source: FeedSource?, at now: Now, snapshots: borrowing Files, logs: borrowing Files
    ) throws(FeedError) -> [UInt8] {
        // The tree is committed whatever has happened to the member since, so an election does not
        // interrupt it.
        switch stage {
        case .listing(let walk, let cursor): list(walk, cursor, at: now)
        case .sendingSnapshot(let content, let cursor): send(content, cursor, at: now)
        case .interrupted:
            throw FeedError(
                .behind, "this member is short of memory; read faster, or try another member")
        case .needsTree:
            if source == nil { throw Self.noQuorum }
            if now.monotonicMilliseconds >= markDue { mark(nil, isCurrent: false, at: now) }
        case .following(var reader):
            guard let source, source.servingSince == servingSince ?? source.servingSince else {
                throw Self.noQuorum
            }
            (servingSince, confirmation) = (source.servingSince, source.confirmation)
            try logged.advance(to: source, at: now)
            guard let (goal, time) = logged.latest else {
                if now.monotonicMilliseconds >= markDue {
                    mark(reader.cursor, isCurrent: false, at: now)
                }
                break
            }
            let transactions = try reader.next(goal, snapshots: snapshots, logs: logs)
            stage = .following(reader)
            add(
                transactions, reader.cursor, currentAt: reader.isCurrent(with: goal) ? time : nil,
                at: now)
        }
        return lines.take()
    }

    package static let noQuorum = FeedError(
        .behind,
        "this server has lost its leader, or its data was restored; try again, or try another member"
    )

    private mutating func list(_ walk: SubtreeWalk, _ cursor: FeedCursor, at now: Now) {
        var walk = walk
        while lines.byteCount < batchBytes {
            guard let (path, node) = walk.next() else { return follow(from: cursor, at: now) }
            lines.add(node, at: path, acl: walk.tree.acls[node.acl])
        }
        stage = .listing(walk, cursor)
    }

    private mutating func send(_ content: SnapshotContent, _ cursor: FeedCursor, at now: Now) {
        var (content, piece) = (content, ByteBuffer())
        let hasMore = content.writeNext(to: &piece, atLeast: batchBytes)
        lines.add(piece, as: "snapshot", cursor: nil)
        if hasMore {
            stage = .sendingSnapshot(content, cursor)
        } else {
            follow(from: cursor, at: now)
        }
    }

    private mutating func follow(from cursor: FeedCursor, at now: Now) {
        stage = .following(FeedReader(after: cursor, isVerified: true, batchBytes: batchBytes))
        mark(cursor, isCurrent: false, at: now)
    }

    private mutating func add(
        _ transactions: [FeedReader.Transaction], _ cursor: FeedCursor, currentAt time: Now?,
        at now: Now
    ) {
        switch format {
        case .changes(let top):
            for transaction in transactions { lines.add(transaction, within: top) }
        case .backup where !transactions.isEmpty:
            var piece = ByteBuffer()
            for transaction in transactions {
                piece.writeInteger(Int32(transaction.payload.readableBytes))
                piece.writeImmutableBuffer(transaction.payload)
            }
            lines.add(piece, as: "entries", cursor: cursor)
        case .backup: break
        }
        let isCurrent = time != nil
        reachedTime = time?.wallMilliseconds ?? transactions.last?.entry.header.time ?? reachedTime
        if now.monotonicMilliseconds >= markDue || isCurrent && !hasBeenCurrent {
            mark(cursor, isCurrent: isCurrent, at: now)
        }
    }

    private mutating func mark(_ cursor: FeedCursor?, isCurrent: Bool, at now: Now) {
        if format == .backup {
            let isRecent = confirmation.map {
                now.monotonicMilliseconds - $0.askedAt <= Self.maximumConfirmationAgeMilliseconds
            }
            let confirmed =
                isCurrent && confirmation?.zxid == cursor?.zxid ? confirmation?.milliseconds : nil
            lines.addProgress(
                cursor, time: reachedTime, isCurrent: isCurrent && isRecent == true,
                confirmedAt: confirmed ?? 0)
        } else {
            lines.addProgress(cursor, time: reachedTime, isCurrent: isCurrent, confirmedAt: nil)
        }
        markDue = now.monotonicMilliseconds + Self.markIntervalMilliseconds
        hasBeenCurrent = hasBeenCurrent || isCurrent
    }
}
