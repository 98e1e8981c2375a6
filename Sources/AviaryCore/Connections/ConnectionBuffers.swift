import DequeModule
import NIOCore

/// The memory that one connection holds because its client has not read its replies and events.
///
/// A long outbox is a queue of pieces, which the driver takes as the socket drains. Pieces can be
/// shared, and none has to be copied as the queue grows.
struct ConnectionBuffers: Sendable {
    private struct Piece: Sendable {
        let bytes: ByteBuffer
        let charge: Int
        let share: BufferLedger.Share?
    }

    /// The memory cost of each additional reference to a shared piece, including spare capacity in
    /// the queue.
    fileprivate static let referenceBytes = 2 * MemoryLayout<Piece>.stride

    /// The output that precedes `ConnectionFlow.outbox`.
    private var pieces: Deque<Piece> = []
    /// The number of pieces that the driver must take before the next request is processed.
    private var piecesBeforeNextTurn = 0
    fileprivate(set) var usage = BufferUsage()
    /// When the client was last seen to make progress, and when the driver last reported; in monotonic
    /// milliseconds.
    var progressAt: Int64 = 0
    var reportedAt: Int64 = 0
    /// Output was discarded, so nothing that follows it may be sent.
    private(set) var isDiscarded = false

    var hasPieces: Bool { !pieces.isEmpty }
    var pieceCount: Int { pieces.count }
    var firstPieceBytes: Int? { pieces.first?.bytes.readableBytes }
    var blocksRequests: Bool { piecesBeforeNextTurn > 0 }

    /// Makes further requests wait for the pieces queued so far, but not for later events.
    mutating func endTurn() { piecesBeforeNextTurn = pieces.count }

    /// - Parameters:
    ///   - isRepeat: an earlier piece of this connection has the same storage.
    ///   - share: identifies storage that is shared with other connections.
    mutating func append(
        _ bytes: ByteBuffer, isRepeat: Bool = false, share: BufferLedger.Share? = nil,
        _ ledger: inout BufferLedger, at now: Now
    ) {
        if bytes.readableBytes == 0 { return }
        let piece = Piece(bytes: bytes, charge: isRepeat ? 0 : bytes.readableBytes, share: share)
        pieces.append(piece)
        if let share { ledger.retain(share, byteCount: piece.charge) }
        ledger.change(&self, at: now) { $0.queued += piece.charge }
    }

    /// Removes the first piece, and as many more as fit into `byteCount` bytes.
    mutating func take(byteCount: Int, _ ledger: inout BufferLedger, at now: Now) -> ByteBuffer {
        var bytes = ByteBuffer()
        while let next = pieces.first,
            bytes.readableBytes == 0 || bytes.readableBytes + next.bytes.readableBytes <= byteCount
        {
            pieces.removeFirst()
            if bytes.readableBytes == 0 {
                bytes = next.bytes
            } else {
                bytes.writeImmutableBuffer(next.bytes)
            }
            piecesBeforeNextTurn = max(0, piecesBeforeNextTurn - 1)
            ledger.change(&self, at: now) { $0.queued -= next.charge }
            if let share = next.share { ledger.release(share, byteCount: next.charge) }
        }
        if pieces.isEmpty { pieces = [] }
        progressAt = now.monotonicMilliseconds
        return bytes
    }

    mutating func discard(_ ledger: inout BufferLedger, at now: Now) {
        ledger.change(&self, at: now) { $0 = BufferUsage() }
        for piece in pieces {
            if let share = piece.share { ledger.release(share, byteCount: piece.charge) }
        }
        (pieces, piecesBeforeNextTurn, isDiscarded) = ([], 0, true)
    }
}

/// Buffered bytes, of one connection or of all.
struct BufferUsage: Hashable, Sendable {
    /// Output and deferred reads in the core.
    var queued = 0
    /// Output that the driver has taken from the core but not yet written to the socket.
    var unsent = 0
    /// Received bytes that have not been processed.
    var input = 0

    var output: Int { queued + unsent }
    var total: Int { output + input }
}

/// Adds up the buffers of all connections.
struct BufferLedger: Sendable {
    typealias Share = Int

    static let sweepMilliseconds: Int64 = 250

    var budget: MemoryBudget
    /// The total usage. A shared piece counts once here, but in full in the usage of each
    /// connection that references it.
    private(set) var usage = BufferUsage()
    /// The unsent output of the change feed's streams; see `ServerCore.chargeFeed`.
    var streamBytes = 0
    /// The output in the connections' sockets at the last measurement.
    var socketBytes = 0
    /// The bytes saved by sharing pieces: the sum of the connections' usage minus `usage`.
    private(set) var savedBytes = 0
    private var referenceCounts: [Share: Int] = [:]
    private var lastShare: Share = 0
    /// When to look for stalled connections next, in monotonic milliseconds.
    var deadline = Int64.max

    init(_ budget: MemoryBudget) { self.budget = budget }

    mutating func newShare() -> Share {
        lastShare += 1
        return lastShare
    }

    fileprivate mutating func retain(_ share: Share, byteCount: Int) {
        let others = referenceCounts[share] ?? 0
        referenceCounts[share] = others + 1
        if others > 0 { save(byteCount - ConnectionBuffers.referenceBytes) }
    }

    fileprivate mutating func release(_ share: Share, byteCount: Int) {
        let others = referenceCounts[share, default: 1] - 1
        referenceCounts[share] = others > 0 ? others : nil
        if others > 0 { save(ConnectionBuffers.referenceBytes - byteCount) }
        if referenceCounts.isEmpty { referenceCounts = [:] }
    }

    private mutating func save(_ byteCount: Int) {
        savedBytes += byteCount
        usage.queued -= byteCount
    }

    /// Changes a connection's usage, and the total with it.
    mutating func change(
        _ buffers: inout ConnectionBuffers, at now: Now, _ body: (inout BufferUsage) -> Void
    ) {
        let before = buffers.usage
        body(&buffers.usage)
        if before.total == 0 { buffers.progressAt = now.monotonicMilliseconds }
        usage.queued += buffers.usage.queued - before.queued
        usage.unsent += buffers.usage.unsent - before.unsent
        usage.input += buffers.usage.input - before.input
        if deadline == .max, buffers.usage.unsent > 0 { scheduleSweep(at: now) }
    }

    mutating func scheduleSweep(at now: Now) {
        deadline = min(deadline, now.monotonicMilliseconds + Self.sweepMilliseconds)
    }
}
