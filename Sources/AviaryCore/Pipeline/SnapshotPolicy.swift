/// Decides when a snapshot is due: after a random number of transactions between half of
/// `snapCount` and all of it, so that the servers of an ensemble do not all write snapshots at
/// once.
///
/// Deviation: `snapCount` triggers a snapshot only once the operations logged since the last
/// snapshot outnumber the tree's nodes, so that a large tree is not rewritten for a few changes.
/// Replaying an operation costs about as much as loading a node, so startup takes at most twice as
/// long.
/// Source: SyncRequestProcessor.shouldSnapshot, ZooKeeper 3.9.5.
struct SnapshotPolicy: Sendable {
    private let snapCount: Int
    private let sizeLimitBytes: Int
    private var random: SeededRandom
    private var transactions = 0
    private var operations = 0
    private var bytes = 0
    private var threshold = 0
    private var sizeThreshold = 0
    private var isWriting = false

    init(settings: ServerSettings, seed: UInt64) {
        snapCount = max(2, settings.snapCount)
        sizeLimitBytes = settings.snapSizeLimitBytes
        random = SeededRandom(seed: seed)
        drawThresholds()
    }

    /// Whether the log is to be rolled after this run, shortly before its size causes a snapshot.
    ///
    /// A snapshot lacks the last transactions before it, which are not applied yet, so their file is kept
    /// as long as the snapshot. This keeps that file to an eighth of the size.
    func rollsEarly(afterAppending byteCount: Int) -> Bool {
        let mark = sizeThreshold - sizeThreshold / 8
        return bytes <= mark && mark < bytes + byteCount && bytes + byteCount <= sizeThreshold
    }

    /// Counts an appended run.
    ///
    /// - Returns: whether the log is to be rolled and a snapshot to be written now.
    mutating func isDue(
        afterAppending byteCount: Int, transactions transactionCount: Int = 1,
        operations operationCount: Int = 1, nodes: Int
    ) -> Bool {
        transactions += transactionCount
        operations += operationCount
        bytes += byteCount
        let isLong = transactions > threshold && operations > nodes
        guard isLong || (sizeLimitBytes > 0 && bytes > sizeThreshold) else { return false }
        (transactions, operations, bytes) = (0, 0, 0)
        drawThresholds()
        return true
    }

    /// The transactions since the last snapshot, and the transactions and bytes left until the
    /// next; bytes are nil if there is no size limit.
    func due(nodes: Int) -> SnapshotDue {
        SnapshotDue(
            transactions: transactions, isWriting: isWriting,
            transactionsLeft: max(0, threshold - transactions, nodes - operations),
            bytesLeft: sizeLimitBytes > 0 ? max(0, sizeThreshold - bytes) : nil)
    }

    /// Marks a snapshot as started. Returns false if a snapshot is already being written, in which
    /// case this one is skipped.
    mutating func begin() -> Bool {
        if isWriting { return false }
        isWriting = true
        return true
    }

    mutating func ended() { isWriting = false }

    private mutating func drawThresholds() {
        threshold = snapCount / 2 + draw(below: snapCount / 2)
        sizeThreshold = sizeLimitBytes / 2 + draw(below: sizeLimitBytes / 2)
    }

    private mutating func draw(below limit: Int) -> Int {
        limit < 1 ? 0 : random.below(limit)
    }
}
