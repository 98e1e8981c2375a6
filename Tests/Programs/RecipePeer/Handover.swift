import AviaryClient
import AviaryRecipes
import Synchronization

/// How long a lock takes from one session to another, and what that can be compared with.
struct Handover {
    let sessions: [ZooKeeper]
    let path: Path
    let rounds: Int

    /// From a create to the other session's notification.
    func notification() async throws -> Duration {
        try await sessions[0].create(path)
        var times: [Duration] = []
        for number in 0..<rounds {
            let node = path / "\(number)"
            let watched = try await sessions[0].existsAndWatch(node)
            let start = ContinuousClock.now
            async let created = sessions[1].create(node)
            for try await _ in watched.watch { break }
            times.append(.now - start)
            _ = try await created
        }
        return times.median
    }

    private final class Record: Sendable {
        struct State {
            var end: ContinuousClock.Instant?
            var times: [Duration] = []
            var isFinished = false
        }

        let state = Mutex(State())
    }

    /// From the end of one session's hold to the beginning of the other's.
    func handover() async throws -> Duration {
        let record = Record()
        try await withThrowingTaskGroup(of: Void.self) { group in
            for session in sessions {
                let lock = Lock(session, at: path / "lock")
                group.addTask {
                    for _ in 0..<rounds { try await hold(lock, record) }
                    record.state.withLock { $0.isFinished = true }
                }
            }
            try await group.waitForAll()
        }
        return record.state.withLock { $0.times.median }
    }

    private func hold(_ lock: Lock, _ record: Record) async throws {
        try await lock.withLock { _ in
            let now = ContinuousClock.now
            record.state.withLock { state in
                if let end = state.end { state.times.append(now - end) }
                state.end = nil
            }
            while try await lock.contenders().count < 2, !record.state.withLock({ $0.isFinished }) {
                try await Task.sleep(for: .milliseconds(1))
            }
            // The watch of the one who waits is set a moment later.
            try await Task.sleep(for: .milliseconds(3))
            record.state.withLock { if !$0.isFinished { $0.end = .now } }
        }
    }
}

extension [Duration] {
    fileprivate var median: Duration { sorted()[count / 2] }
}
