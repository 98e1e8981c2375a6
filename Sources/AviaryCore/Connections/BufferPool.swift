import AviaryWire
import DequeModule

/// What every connection may buffer without a lease, in bytes.
package enum BufferFloor {
    /// Its socket's receive buffer. Half of that is the window, which a distant client's first burst
    /// nearly fits. With less, its first upload takes a round trip more.
    package static let socketBytes = 24 << 10
    package static let inputBytes = 4 << 10
    static let outputBytes = 4 << 10
}

/// While the pool has plenty of room, a connection is read first and leases what is left over afterwards.
package enum LongRead {
    /// The most that a driver reads at once.
    package static let byteCount = 64 << 10
    /// The most that a connection holds that way: one read that is being processed, and the next.
    static let inputBytes = 2 * byteCount
}

/// The leases of all connections, and the connections that wait for one.
struct BufferPool: Sendable {
    /// The leases for large frames, and for requests that have been read and wait.
    var inputBytes = 0
    /// The leases for replies that are about to be built.
    var replyBytes = 0
    /// The number of frames that each address has leased.
    var frameCounts: [ByteString: Int] = [:]
    /// The connection that has leased a frame out of turn, because its address had none.
    var passer: ConnectionID?

    /// Frames and replies have separate parts of the pool, so neither waits behind the other.
    var frameWaiters = LeaseQueue()
    var replyWaiters = LeaseQueue()
    /// The replies that need much of the pool, the oldest first; see `ConnectionTable.lacksRoom`.
    var hugeReplyWaiters: Deque<Waiter> = []

    var hasWaiters: Bool { !frameWaiters.isEmpty || hasReplyWaiters }
    var hasReplyWaiters: Bool { !replyWaiters.isEmpty || !hugeReplyWaiters.isEmpty }
}

/// Connections that wait for a lease. The newest and the oldest take turns: a stalled client is only
/// recognized seconds after it got its lease, and a newcomer must not wait for all of those.
struct LeaseQueue: Sendable {
    var all: Deque<Waiter> = []
    private var favorsNewest = true

    var isEmpty: Bool { all.isEmpty }
    var next: Waiter? { favorsNewest ? all.last : all.first }

    /// - Parameter isServed: false if the connection no longer waited, which uses up no turn.
    mutating func removeNext(isServed: Bool) {
        if favorsNewest { all.removeLast() } else { all.removeFirst() }
        if isServed { favorsNewest.toggle() }
    }
}
