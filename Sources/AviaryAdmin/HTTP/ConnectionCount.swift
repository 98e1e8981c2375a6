import NIOCore
import Synchronization

/// A counter of concurrent connections or requests, with a limit.
final class ConnectionCount: Sendable {
    private let limit: Int
    private let count = Mutex(0)

    init(limit: Int) {
        self.limit = limit
    }

    var isEmpty: Bool { count.withLock { $0 == 0 } }

    /// Takes a slot until `end` completes. Returns false if the limit has been reached.
    func enter(until end: EventLoopFuture<Void>) -> Bool {
        let isAdmitted = count.withLock { count in
            if count >= limit { return false }
            count += 1
            return true
        }
        if isAdmitted { end.whenComplete { _ in self.count.withLock { $0 -= 1 } } }
        return isAdmitted
    }
}
