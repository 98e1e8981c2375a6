import AviaryWire
import Synchronization
import Zab

/// Statistics of the send queues to this server's learners, for monitoring.
final class LearnerQueues: Sendable {
    struct Queue: Sendable {
        let learner: ServerID
        /// Messages per flush.
        var sizes = Distribution()
        /// Time until the socket accepted the messages, in milliseconds.
        var waits = Distribution()
    }

    private let queues = Mutex<[Queue]>([])

    /// Sorted by server id.
    var all: [Queue] { queues.withLock { $0 }.sorted { $0.learner < $1.learner } }

    func reset() { queues.withLock { $0 = [] } }

    func add(_ count: Int, waitedMilliseconds: Int64, for learner: ServerID) {
        queues.withLock { queues in
            let known = queues.firstIndex { $0.learner == learner }
            if known == nil { queues.append(Queue(learner: learner)) }
            let index = known ?? queues.count - 1
            queues[index].sizes.add(Int64(count))
            queues[index].waits.add(waitedMilliseconds)
        }
    }
}
