package import AviaryWire
import DequeModule
import Synchronization

extension ZooKeeper {
    /// Runs `body` exclusively among this session's tasks for the path, in call order. Not
    /// reentrant.
    ///
    /// Servers cannot distinguish the tasks of a session, so the client must keep their
    /// multi-request operations on one path from interleaving.
    package func serialized<Value>(
        on path: Path, _ body: () async throws(ClientError) -> Value
    ) async throws(ClientError) -> Value {
        try await pathLocks.lock(path)
        defer { pathLocks.unlock(path) }
        return try await body()
    }
}

/// An asynchronous mutex for each path.
final class PathLocks: Sendable {
    /// The locked paths and their waiters. A waiter receives true when it acquires the lock, and
    /// false if it is cancelled.
    private let waiters = Mutex<[Path: Deque<Rendezvous<Bool>>]>([:])

    fileprivate func lock(_ path: Path) async throws(ClientError) {
        let waiter = Rendezvous<Bool>()
        let isFree = waiters.withLock { waiters in
            if waiters[path]?.append(waiter) != nil { return false }
            waiters[path] = []
            return true
        }
        if isFree { return }
        let isLocked = await withTaskCancellationHandler {
            await waiter.value
        } onCancel: {
            waiters.withLock { waiters in
                let index = waiters[path]?.firstIndex { $0 === waiter }
                return index.flatMap { waiters[path]?.remove(at: $0) }
            }?.give(false)
        }
        if !isLocked { throw ClientError(.cancelled, path: path) }
    }

    fileprivate func unlock(_ path: Path) {
        waiters.withLock { waiters in
            let next = waiters[path]?.popFirst()
            if next == nil { waiters[path] = nil }
            return next
        }?.give(true)
    }
}
