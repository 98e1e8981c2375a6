import AviaryClient
import AviaryTesting
import Programs
import Synchronization
import Testing

@testable import MidoNet
@testable import MidoNetStorage

/// Hosts for tests: each has a session of its own, and runs a part of the program beside the test.
enum Fleet {
    /// Runs `work` on so many hosts, and cancels it when `body` is done.
    ///
    /// What fails on a host fails the test, unless the host's session is over.
    ///
    /// - Parameter timeout: of the sessions.
    static func withHosts(
        _ count: Int, _ servers: String, timeout: Duration = .seconds(10),
        _ work: @escaping @Sendable (_ zk: ZooKeeper, _ host: String) async throws -> Void,
        _ body: ([ZooKeeper]) async throws -> Void
    ) async throws {
        var configuration = ClientConfiguration()
        configuration.sessionTimeout = timeout
        let sessions = try (0..<count).map { _ in
            try ZooKeeper(servers, configuration: configuration)
        }
        try await withThrowingTaskGroup(of: Void.self) { group in
            defer { group.cancelAll() }
            for (number, zk) in sessions.enumerated() {
                group.addTask {
                    do throws(ClientError) {
                        try await zk.run()
                    } catch {
                        if error.code != .sessionExpired { Issue.record(error) }
                    }
                }
                try await zk.waitUntilConnected()
                group.addTask {
                    do {
                        try await work(zk, "host-\(number)")
                    } catch {
                        if !Task.isCancelled, !zk.state.isFinal { Issue.record(error) }
                    }
                }
            }
            try await body(sessions)
        }
    }

    /// The same for parts that are given to a closure: `body` has those of all hosts.
    static func withParts<Part: Sendable>(
        _ count: Int, _ servers: String, timeout: Duration = .seconds(10),
        _ open:
            @escaping @Sendable (
                _ zk: ZooKeeper, _ host: String,
                _ use: @escaping @Sendable (Part) async throws -> Void
            ) async throws -> Void,
        _ body: ([(zk: ZooKeeper, part: Part)]) async throws -> Void
    ) async throws {
        let parts = Mutex<[String: Part]>([:])
        try await withHosts(count, servers, timeout: timeout) { zk, host in
            try await open(zk, host) { part in
                parts.withLock { $0[host] = part }
                try await untilCancelled()
            }
        } _: { sessions in
            try await eventually("all have begun") { parts.withLock { $0.count } == count }
            let all = parts.withLock { parts in
                (0..<count).compactMap { parts["host-\($0)"] }
            }
            try await body(Array(zip(sessions, all)).map { (zk: $0.0, part: $0.1) })
        }
    }
}
