public import ArgumentParser
public import AviaryClient
import AviaryRecipes
import Glibc
import Shared

/// The command line of a program whose processes work together, and how they run: without `--server`
/// several members in this process, beside a server of their own; with it one that joins the others.
public struct Daemon: ParsableArguments {
    @Option(help: "Join those who use these servers; without it the program brings its own.")
    public var server: String?

    public init() {}

    /// Runs until Ctrl-C.
    ///
    /// - Parameters:
    ///   - count: how many members there are when nobody else is.
    ///   - member: is given a session, and what number the member has in this process.
    ///   - show: tells on the terminal what happens.
    public func run(
        _ count: Int, member: @escaping @Sendable (ZooKeeper, Int) async throws -> Void,
        show: @escaping @Sendable (ZooKeeper) async throws -> Void
    ) async throws {
        let server = server
        try await untilInterrupted {
            try await withServers(server) { servers in
                try await withThrowingTaskGroup(of: Void.self) { group in
                    for number in 1...(server == nil ? count : 1) {
                        group.addTask {
                            try await inSessions(servers) { try await member($0, number) }
                        }
                    }
                    group.addTask { try await inSessions(servers, show) }
                    try await group.next()
                    group.cancelAll()
                }
            }
        }
    }
}

/// A session for programs to be looked at: three seconds after one was killed, the others know.
///
/// When the task is cancelled the session is closed at once, and what it had goes with it. A recipe would give
/// that back itself, and wait for a server to answer; there may be none any more.
public func withSession<Result: Sendable>(
    _ servers: String, _ body: @escaping @Sendable (ZooKeeper) async throws -> Result
) async throws -> Result {
    try await ZooKeeper.withSession(servers, configuration: shortSessions) {
        try await closingOnCancellation($0, body)
    }
}

/// Runs `body` in a session, and again in another whenever the ensemble has ended one.
public func inSessions(
    _ servers: String, _ body: @escaping @Sendable (ZooKeeper) async throws -> Void
) async throws {
    try await ZooKeeper.withSessionRenewal(servers, configuration: shortSessions) {
        try await closingOnCancellation($0, body)
    }
}

private var shortSessions: ClientConfiguration {
    var configuration = ClientConfiguration()
    configuration.sessionTimeout = .seconds(3)
    return configuration
}

private func closingOnCancellation<Result>(
    _ zk: ZooKeeper, _ body: (ZooKeeper) async throws -> Result
) async throws -> Result {
    try await withTaskCancellationHandler {
        try await body(zk)
    } onCancel: {
        Task { await zk.close() }
    }
}

/// The result of what is done first; the rest is cancelled.
public func first<Result: Sendable>(
    _ works: @Sendable () async throws -> Result...
) async throws -> Result {
    try await withThrowingTaskGroup(of: Result.self) { group in
        for work in works { group.addTask { try await work() } }
        defer { group.cancelAll() }
        guard let result = try await group.next() else { throw CancellationError() }
        return result
    }
}

/// Prints a line that arrives at once, also in a pipe.
public func say(_ line: String) {
    print(line)
    fflush(nil)
}

extension ZooKeeper {
    /// Makes a node without data, and those above it, unless they are there.
    public func makeFolder(_ path: Path) async throws(ClientError) {
        if let parent = path.parent, parent != .root { try await makeFolder(parent) }
        do throws(ClientError) {
            try await create(path)
        } catch {
            guard error.refusal == .nodeExists else { throw error }
        }
    }
}
