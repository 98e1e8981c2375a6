import Dispatch
import NIOCore
import OpenNetVMDatastore
import Synchronization

/// A network function that runs on a host.
protocol RunningFunction: Sendable {
    /// - Returns: false if its ring is full.
    func enqueue(_ frame: ChainedFrame) -> Bool
    /// Ends a measuring period.
    func measure()
    /// Those of the last period.
    var statistics: Statistics { get }
}

/// A `FrameHandler` behind a bounded ring, on a queue of its own.
final class Instance: RunningFunction {
    static let ringSize = 512
    private static let batchSize = 32

    private struct Period {
        let start = ContinuousClock.now
        var received = 0
        var sent = 0
        var dropped = 0
        /// The sum of the queue lengths that arriving frames have found.
        var queued = 0
        var busy = Duration.zero
    }

    private struct State {
        var ring = CircularBuffer<ChainedFrame>()
        var isWorking = false
        var period = Period()
        var counters: [String: Int] = [:]
        var statistics = Statistics(ringUse: 0)
    }

    private let queue = DispatchQueue(label: "network function")
    private let handler: Mutex<any FrameHandler>
    private let output: @Sendable (ChainedFrame) -> Void
    private let state: Mutex<State>

    init(_ handler: any FrameHandler, output: @escaping @Sendable (ChainedFrame) -> Void) {
        state = Mutex(State(counters: handler.counters))
        self.handler = Mutex(handler)
        self.output = output
    }

    var statistics: Statistics { state.withLock { $0.statistics } }

    func enqueue(_ frame: ChainedFrame) -> Bool {
        let (fits, wakes) = state.withLock { state in
            state.period.received += 1
            state.period.queued += state.ring.count
            guard state.ring.count < Self.ringSize else {
                state.period.dropped += 1
                return (false, false)
            }
            state.ring.append(frame)
            return (true, !exchange(&state.isWorking, with: true))
        }
        if wakes { queue.async { self.work() } }
        return fits
    }

    private func work() {
        while let batch = takeBatch() {
            var sent = 0
            let start = ContinuousClock.now
            for var item in batch {
                guard let frame = handler.withLock({ $0.handle(item.frame) }) else { continue }
                item.frame = frame
                output(item)
                sent += 1
            }
            let counters = handler.withLock { $0.counters }
            state.withLock { state in
                state.period.sent += sent
                state.period.busy += .now - start
                state.counters = counters
            }
        }
    }

    private func takeBatch() -> [ChainedFrame]? {
        state.withLock { state in
            let batch = Array(state.ring.prefix(Self.batchSize))
            state.ring.removeFirst(batch.count)
            state.isWorking = !batch.isEmpty
            return batch.isEmpty ? nil : batch
        }
    }

    func measure() {
        state.withLock { state in
            let period = exchange(&state.period, with: Period())
            let length = max(state.period.start - period.start, .milliseconds(1))
            func rate(_ count: Int) -> Int { Int((Duration.seconds(count) / length).rounded()) }
            func share(_ value: Double) -> Double { (min(1, value) * 100).rounded() / 100 }
            let meanQueued =
                period.received > 0 ? period.queued / period.received : state.ring.count
            var statistics = Statistics(
                received: rate(period.received), sent: rate(period.sent),
                ringUse: share(Double(meanQueued) / Double(Self.ringSize)))
            statistics.dropped = rate(period.dropped)
            statistics.queueLength = state.ring.count
            statistics.busy = share(period.busy / length)
            statistics.receivedTotal = (state.statistics.receivedTotal ?? 0) + period.received
            statistics.counters = state.counters
            state.statistics = statistics
        }
    }
}
