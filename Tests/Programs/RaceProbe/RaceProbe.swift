import Foundation
import Synchronization

/// Shares memory between two threads, correctly or not, in the pattern that its argument names.
///
/// CSanitizedRuntime adds happens-before edges for ThreadSanitizer. With this program, `Scripts/sanitize`
/// checks that they suffice for correct code, and that they do not hide these races.
@main
final class RaceProbe: @unchecked Sendable {
    private var numbers = Array(1...8)
    private var copy: [Int] = []
    private let mutex = Mutex(())
    private let otherMutex = Mutex(())
    /// Only accessed with relaxed ordering, so waiting for it adds no edge.
    private let isDone = Atomic(false)

    static func main() {
        let probe = RaceProbe()
        switch CommandLine.arguments.last {
        case "shared-array": probe.shareArray()
        case "separate-mutexes": probe.lockSeparateMutexes()
        case "copy-on-write": probe.copyOnWrite()
        case "contended-mutex": probe.contendForMutex()
        case "write-before-resume": probe.resumeEarly(writesFirst: true)
        case "write-after-resume": probe.resumeEarly(writesFirst: false)
        default: preconditionFailure("the argument names a pattern")
        }
    }

    private func shareArray() {
        start { self.increment() }
        wait()
        increment()
    }

    private func lockSeparateMutexes() {
        start { self.otherMutex.withLock { _ in self.increment() } }
        wait()
        mutex.withLock { _ in increment() }
    }

    private func copyOnWrite() {
        copy = numbers
        start {
            precondition(self.copy[0] == 1)
            self.copy = []
        }
        wait()
        increment()
    }

    private func contendForMutex() {
        let work: @Sendable () -> Void = {
            for _ in 0..<1000 {
                self.mutex.withLock { _ in
                    self.increment()
                    // Blocks for long enough that the other thread takes the slow path.
                    usleep(100)
                }
            }
        }
        start(work)
        work()
        wait()
    }

    /// Another thread resumes a continuation before its task has suspended.
    private func resumeEarly(writesFirst: Bool) {
        let hasEnded = DispatchSemaphore(value: 0)
        Task.detached {
            await withUnsafeContinuation { continuation in
                self.start {
                    if writesFirst { self.increment() }
                    continuation.resume()
                    if !writesFirst { self.increment() }
                }
                self.wait()
            }
            self.increment()
            hasEnded.signal()
        }
        hasEnded.wait()
    }

    @inline(never)
    private func increment() { numbers[0] += 1 }

    private func start(_ body: @escaping @Sendable () -> Void) {
        Thread.detachNewThread {
            body()
            self.isDone.store(true, ordering: .relaxed)
            // The sanitizer cannot see how Foundation synchronizes the end of a thread.
            pause()
        }
    }

    private func wait() {
        while !isDone.load(ordering: .relaxed) { sched_yield() }
    }
}
