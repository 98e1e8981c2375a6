import DequeModule

/// Counts the connections whose output is waiting for a turn, on all event loops.
///
/// A write takes microseconds, but sending its watch events can take seconds. So a client whose
/// writes have fired many events waits until the waiting output has had a turn. Otherwise it would
/// outrun the server, and watchers that read promptly would be dropped for their backlogs.
final class OutputBacklog: Sendable {
    /// The events that a client may fire between two waits: about as many as one time slice sends.
    static let eventsPerWait = 256

    private struct State {
        var (entered, served) = (0, 0)
        var writers: Deque<(served: Int, resume: @Sendable () -> Void)> = []
    }

    private let state = FairLock(State())

    /// A connection's output has begun to wait.
    func enter() { state.withLock { $0.entered += 1 } }

    /// A connection's waiting output has had its turn.
    func leave() {
        let due = state.withLock { state in
            state.served += 1
            var due: [@Sendable () -> Void] = []
            while state.writers.first?.served == state.served {
                due.append(state.writers.removeFirst().resume)
            }
            return due
        }
        for resume in due { resume() }
    }

    /// Calls `resume`, on any loop, after as many turns as there are connections waiting now.
    ///
    /// - Returns: false, without calling `resume`, if none is waiting.
    func awaitRound(then resume: @escaping @Sendable () -> Void) -> Bool {
        state.withLock { state in
            if state.served == state.entered { return false }
            state.writers.append((state.entered, resume))
            return true
        }
    }
}
