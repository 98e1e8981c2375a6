import AviaryCore
import AviaryServer
import AviarySystem
import NIOCore
import Synchronization

/// Checks that the server's event loops are running and can acquire its lock.
final class Heartbeat: Sendable {
    private static let interval = TimeAmount.seconds(2)
    /// A server that has been stalled this long fails the liveness check, and should be restarted.
    private static let limitMilliseconds: Int64 = 10_000

    /// When each event loop last ran the heartbeat task, in monotonic milliseconds.
    private let beats: Mutex<[Int64]>

    init(_ monitor: Monitor) {
        let now = Clock.now.monotonicMilliseconds
        beats = Mutex(monitor.loops.map { _ in now })
        for (index, loop) in monitor.loops.enumerated() {
            loop.scheduleRepeatedTask(initialDelay: .zero, delay: Self.interval) {
                [weak self] task in
                guard let self else { return task.cancel() }
                let now = monitor.read { _ in Clock.now.monotonicMilliseconds }
                beats.withLock { $0[index] = now }
            }
        }
    }

    var isAlive: Bool {
        let now = Clock.now.monotonicMilliseconds
        return beats.withLock { $0.allSatisfy { now - $0 < Self.limitMilliseconds } }
    }
}
