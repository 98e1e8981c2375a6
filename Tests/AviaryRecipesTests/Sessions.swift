import AviaryClient
import AviaryTesting
import TestSupport
import Testing

/// A server of the test's own, and a session with it.
func withSession(_ body: (TestingServer, ZooKeeper) async throws -> Void) async throws {
    try await TestingServer.withServer { server in
        try await ZooKeeper.withSession(server.connectString) { zk in
            try await zk.waitUntilConnected()
            try await body(server, zk)
        }
    }
}

/// The same with two sessions.
func withSessions(
    _ body: (TestingServer, ZooKeeper, ZooKeeper) async throws -> Void
) async throws {
    try await withSession { server, one in
        try await ZooKeeper.withSession(server.connectString) { other in
            try await other.waitUntilConnected()
            try await body(server, one, other)
        }
    }
}

extension AsyncSequence {
    /// The first element that fits; the test fails if the sequence ends before.
    func waitFor(
        _ what: Comment, sourceLocation: SourceLocation = #_sourceLocation,
        _ fits: (Element) -> Bool
    ) async throws {
        for try await element in self where fits(element) { return }
        Issue.record(what, sourceLocation: sourceLocation)
    }
}

/// A task that is cancelled when the test is done with it, and then awaited.
func withTask<Value: Sendable>(
    _ operation: @escaping @Sendable () async throws -> Value,
    _ body: (Task<Value, any Error>) async throws -> Void
) async throws {
    let task = Task { try await operation() }
    do {
        // A time limit cancels the test, and `task.value` alone would ignore that.
        try await withTaskCancellationHandler {
            try await body(task)
        } onCancel: {
            task.cancel()
        }
    } catch {
        task.cancel()
        _ = await task.result
        throw error
    }
    task.cancel()
    _ = await task.result
}

/// Waits for as long as the task is not cancelled.
func untilCancelled() async throws {
    while true { try await Task.sleep(for: .seconds(3600)) }
}

extension TestingServer {
    /// Breaks a session's connection, and returns when it has another.
    func reconnect(_ zk: ZooKeeper) async throws {
        var states = zk.states.makeAsyncIterator()
        _ = await states.next()
        try cutOff(zk.sessionID)
        while let state = await states.next() {
            if state == .reconnected(sameSession: true) { return }
        }
        Issue.record("it does not connect again")
    }
}

extension ZooKeeper {
    /// The names of a node's children; none if the server has removed the node, which was a container.
    func childNames(_ path: Path) async throws -> [String] {
        do throws(ClientError) {
            return try await getChildren(path).sorted()
        } catch {
            guard error.refusal == .noNode else { throw error }
            return []
        }
    }
}
