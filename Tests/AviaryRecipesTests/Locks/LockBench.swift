import AviaryClient
import AviaryTesting
import Foundation
import Synchronization
import TestSupport
import Testing

/// A server for a test of locks, or those that AVIARY_CLIENT_SERVERS names, and a path of its own there.
struct LockBench {
    let connectString: String
    /// Nil if the servers are others'.
    let server: TestingServer?

    static func run(
        settings: [String: String] = [:], _ body: (LockBench) async throws -> Void
    ) async throws {
        if let external = ProcessInfo.processInfo.environment["AVIARY_CLIENT_SERVERS"] {
            let root: Path = "/lock-test-\(UUID().uuidString)"
            try await ZooKeeper.withSession(external) { zk in try await zk.create(root) }
            try await body(LockBench(connectString: external + "\(root)", server: nil))
        } else {
            try await TestingServer.withServer(settings: settings) { server in
                try await body(LockBench(connectString: server.connectString, server: server))
            }
        }
    }

    /// - Parameter timeout: of the session.
    func withSession<Result: Sendable>(
        timeout: Duration = ClientConfiguration().sessionTimeout, tap: Wiretap? = nil,
        _ body: (ZooKeeper) async throws -> Result
    ) async throws -> Result {
        var configuration = ClientConfiguration()
        configuration.sessionTimeout = timeout
        let zk = try ZooKeeper(
            connectString, configuration: configuration, logger: nil,
            transport: tap?.transport ?? .tcp)
        return try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { try await zk.run() }
            let result: Swift.Result<Result, any Error>
            do {
                try await zk.waitUntilConnected()
                result = .success(try await body(zk))
            } catch {
                result = .failure(error)
            }
            await zk.close()
            return try result.get()
        }
    }
}

/// A value that tasks share.
final class Kept<Value: Sendable>: Sendable {
    private let state: Mutex<Value>

    init(_ value: Value) {
        state = Mutex(value)
    }

    var value: Value { state.withLock { $0 } }

    func withLock<Result: Sendable>(_ body: (inout Value) -> Result) -> Result {
        state.withLock { value in body(&value) }
    }
}
