import AviaryCore
import AviarySystem
import NIOPosix
import Synchronization

/// Returns free pages to the system near the memory limit, on a thread that no snapshot keeps busy.
final class HeapTrimmer: Sendable {
    /// A trim blocks allocation, so the next waits for this many times its CPU time.
    private static let restFactor: Int64 = 4

    /// When the next trim may begin, in monotonic milliseconds.
    private let next = Mutex<Int64>(.min)

    func trim() {
        let isDue = next.withLock { next in
            guard next <= Clock.now.monotonicMilliseconds else { return false }
            next = .max
            return true
        }
        guard isDue else { return }
        NIOThreadPool.singleton.submit { _ in
            let start = Clock.threadMicroseconds
            Memory.trim()
            let rest = Self.restFactor * (Clock.threadMicroseconds - start) / 1000
            self.next.withLock { $0 = Clock.now.monotonicMilliseconds + rest }
        }
    }
}
