import NIOPosix
import Synchronization

/// A thread pool for library calls, with a bounded queue. Each kind of work has its own pool, so
/// that neither an unresponsive KDC nor a burst of clients delays an election. Pools start on first
/// use and last until the process exits.
package final class KerberosThreads: Sendable {
    /// Checks the tokens of clients.
    package static let clients = KerberosThreads(count: 2, queueLimit: 4096)
    /// Checks the tokens of other members.
    package static let members = KerberosThreads(count: 1, queueLimit: 1024)
    /// Generates tokens from tickets that are already cached, and frees credentials.
    static let callers = KerberosThreads(count: 1, queueLimit: 4096)
    /// Fetches tickets. A KDC that does not answer blocks a thread for about 30 s.
    static let kdc = KerberosThreads(count: 4, queueLimit: 256)

    private static let running = Mutex((count: 0, isExiting: false))

    private let pool: NIOThreadPool
    private let queueLimit: Int
    private let queued = Atomic(0)

    private init(count: Int, queueLimit: Int) {
        self.queueLimit = queueLimit
        pool = NIOThreadPool(numberOfThreads: count)
        pool.start()
    }

    /// - Returns: false if the queue is full; the work is dropped then.
    func submit(_ work: @escaping @Sendable () -> Void) -> Bool {
        guard queued.add(1, ordering: .relaxed).newValue <= queueLimit else {
            queued.subtract(1, ordering: .relaxed)
            return false
        }
        release {
            self.queued.subtract(1, ordering: .relaxed)
            work()
        }
        return true
    }

    /// Submits work regardless of the queue limit. Use this for work that frees resources, and so
    /// must not be dropped.
    func release(_ work: @escaping @Sendable () -> Void) {
        pool.submit { _ in
            let mayRun = Self.running.withLock { running in
                if !running.isExiting { running.count += 1 }
                return !running.isExiting
            }
            guard mayRun else { return }
            work()
            Self.running.withLock { $0.count -= 1 }
        }
    }

    /// Stops new work from starting.
    ///
    /// - Returns: whether no thread is inside the library.
    static func drainForExit() -> Bool {
        running.withLock { running in
            running.isExiting = true
            return running.count == 0
        }
    }
}

extension KerberosError {
    /// A queue is full. Unlike other errors, this error does not indicate a problem with the peer.
    package static let busy = KerberosError("too many Kerberos logins are waiting")
}
