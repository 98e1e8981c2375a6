import Foundation
import TestSupport
import Testing

@testable import AviaryServer

@Suite(.sessions)
struct FairLockTests {
    private func run(threads: Int, _ body: @escaping @Sendable (Int) -> Void) async {
        await withTaskGroup(of: Void.self) { group in
            for index in 0..<threads {
                group.addTask {
                    await withCheckedContinuation { done in
                        Thread.detachNewThread { done.resume(returning: body(index)) }
                    }
                }
            }
        }
    }

    @Test func `contending threads lose no update`() async {
        let lock = FairLock(0)
        await run(threads: 8) { _ in for _ in 0..<20_000 { lock.withLock { $0 += 1 } } }
        #expect(lock.withLock { $0 } == 160_000)
    }

    @Test func `a thread that reacquires the lock at once does not starve another`() async {
        let (wanted, limit) = (100, 5000)
        let lock = FairLock((last: 0, handovers: 0, holds: 0))
        await run(threads: 2) { thread in
            var isDone = false
            while !isDone {
                lock.withLock { state in
                    if exchange(&state.last, with: thread) != thread { state.handovers += 1 }
                    state.holds += 1
                    isDone = state.handovers >= wanted || state.holds >= limit
                    // A long step of the core.
                    Thread.sleep(forTimeInterval: 0.002)
                }
            }
        }
        #expect(lock.withLock { $0.handovers } >= wanted)
    }
}
