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

/// What a busy connection leases, so that its reads are long and its client seldom waits, in bytes.
package enum BusyLease {
    /// Its socket's receive buffer: the size with which Linux begins.
    package static let socketBytes = 128 << 10
    /// The most that a driver reads at once.
    package static let readBytes = 64 << 10
    /// One read that is being processed, and the next.
    static let inputBytes = 2 * readBytes
    static let totalBytes = socketBytes + inputBytes
}

/// The leases of all connections, and the connections that wait for one.
struct BufferPool: Sendable {
    /// The leases for large frames, and for the requests of clients that are behind with their replies.
    var frameBytes = 0
    /// The `BusyLease`s, and what their sockets have grown by.
    var busyBytes = 0
    /// The leases for replies that are about to be built.
    var replyBytes = 0
    /// The number of frames that each address has leased.
    var frameCounts: [ByteString: Int] = [:]
    /// The connection that has leased a frame out of turn, because its address had none.
    var passer: ConnectionID?
    /// Whether a connection has been refused a `BusyLease` since the last sweep.
    var isBusyLeaseWanted = false

    /// Frames and replies have separate parts of the pool, so neither waits behind the other.
    var frameWaiters = LeaseQueue()
    var replyWaiters = LeaseQueue()
    /// The replies that need much of the pool, the oldest first; see `ConnectionTable.lacksRoom`.
    var hugeReplyWaiters: Deque<Waiter> = []

    var inputBytes: Int { frameBytes &+ busyBytes }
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
