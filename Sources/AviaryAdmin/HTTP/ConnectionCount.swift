import NIOCore
import Synchronization

/// How many connections there are, of as many as there may be.
final class ConnectionCount: Sendable {
    private let limit: Int
    private let count = Mutex(0)

    init(limit: Int) {
        self.limit = limit
    }

    var isEmpty: Bool { count.withLock { $0 == 0 } }

    /// False: there are too many.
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
