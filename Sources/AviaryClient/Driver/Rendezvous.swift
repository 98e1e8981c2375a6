import Synchronization

/// A one-shot promise with a single waiting task.
///
/// The waiting task is held as a job on this executor. `give` runs that job inline, and the job
/// only reads the value and hops back to the task's own actor. Tasks of one actor therefore resume
/// in the order in which they were given their values. Continuations do not guarantee that: a
/// resumed task passes through the global executor, where tasks can be reordered.
actor Rendezvous<Value: Sendable>: SerialExecutor {
    private enum State {
        case new
        case awaited(UnownedJob)
        case given(Value)
    }

    private nonisolated let state = Mutex(State.new)

    nonisolated var unownedExecutor: UnownedSerialExecutor { unsafe asUnownedSerialExecutor() }

    /// Waits for the value.
    var value: Value {
        state.withLock { state in
            guard case .given(let value) = state else {
                preconditionFailure("a waiter resumes only after its value is set")
            }
            return value
        }
    }

    /// Sets the value and resumes the waiting task. Call once, from any thread. The caller must not
    /// hold a lock that the task's actor might need.
    nonisolated func give(_ value: Value) {
        let job = state.withLock { state -> UnownedJob? in
            defer { state = .given(value) }
            switch state {
            case .new: return nil
            case .awaited(let job): return job
            case .given: preconditionFailure("a value is given once")
            }
        }
        if let job { run(job) }
    }

    nonisolated func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        let isGiven = state.withLock { state in
            switch state {
            case .new:
                state = .awaited(job)
                return false
            case .awaited: preconditionFailure("one task waits for a value")
            case .given: return true
            }
        }
        if isGiven { run(job) }
    }

    private nonisolated func run(_ job: UnownedJob) {
        unsafe job.runSynchronously(on: asUnownedSerialExecutor())
    }
}
