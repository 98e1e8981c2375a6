import AviaryCore
import AviarySystem
import NIOPosix
import Synchronization

/// Returns free pages to the system near the memory limit.
final class HeapTrimmer: Sendable {
    /// A trim blocks allocation, so the next waits for this many times its CPU time.
    private static let restFactor: Int64 = 4

    /// When the next trim may begin, in monotonic milliseconds.
    private let next = Mutex<Int64>(.min)

    /// Trims if it is due, on a thread that no snapshot keeps busy.
    func trim() {
        let isDue = next.withLock { next in
            guard next <= Clock.now.monotonicMilliseconds else { return false }
            next = .max
            return true
        }
        guard isDue else { return }
        NIOThreadPool.singleton.submit { _ in self.trimNow() }
    }

    /// Trims on the calling thread, whether or not a trim is due.
    func trimNow() {
        let start = Clock.threadMicroseconds
        Memory.trim()
        let rest = Self.restFactor * (Clock.threadMicroseconds - start) / 1000
        next.withLock { $0 = Clock.now.monotonicMilliseconds + rest }
    }
}
