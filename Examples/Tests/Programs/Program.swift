public import AviaryClient
public import AviaryTesting
import Foundation
import Subprocess
import Synchronization

/// A process of an example, which ends with the test that has started it.
public final class Program: Sendable {
    private static let maximumOutputBytes = 1 << 20

    public let pid: Int32
    /// Its standard output since ``waitUntilWritten(_:)`` last returned.
    private let unread = Mutex<[UInt8]>([])

    private init(pid: Int32) { self.pid = pid }

    /// Starts a process, and kills it when `body` has ended.
    ///
    /// - Parameters:
    ///   - name: of an example, or the path of another program.
    ///   - environment: all of it; nil for that of the test.
    public static func withProgram(
        _ name: String, _ arguments: [String], environment: [String: String]? = nil,
        _ body: (Program) async throws -> Void
    ) async throws {
        let variables = environment?.map { Array("\($0)=\($1)\0".utf8) }
        _ = try await Subprocess.run(
            executable(name), arguments: Arguments(arguments),
            environment: variables.map { .custom($0) } ?? .inherit, input: .none, output: .sequence,
            error: .currentStandardError
        ) { execution in
            let program = Program(pid: execution.processIdentifier.value)
            async let _ = program.collect(execution.standardOutput)
            defer { program.kill() }
            try await body(program)
        }
    }

    /// Starts as many processes as there are lists of arguments, and kills them when `body` has ended.
    public static func withPrograms(
        _ name: String, _ arguments: [[String]], _ body: ([Program]) async throws -> Void
    ) async throws {
        guard let last = arguments.last else { return try await body([]) }
        try await withPrograms(name, arguments.dropLast()) { others in
            try await withProgram(name, last) { try await body(others + [$0]) }
        }
    }

    /// Runs a program that ends by itself.
    ///
    /// - Returns: its exit code or the signal that killed it, and its standard output.
    public static func run(
        _ name: String, _ arguments: [String]
    ) async throws -> (code: Int32, output: String) {
        let result = try await Subprocess.run(
            executable(name), arguments: Arguments(arguments),
            output: .string(limit: maximumOutputBytes), error: .currentStandardError)
        try Task.checkCancellation()
        switch result.terminationStatus {
        case .exited(let code), .signaled(let code): return (code, result.standardOutput)
        }
    }

    private static func executable(_ name: String) -> Executable {
        if name.hasPrefix("/") { return .path(.init(name)) }
        // The examples lie beside the program that runs the tests.
        let tests = URL(filePath: "/proc/self/exe").resolvingSymlinksInPath()
        return .path(.init(tests.deletingLastPathComponent().appending(path: name).path))
    }

    private func collect(_ output: SubprocessOutputSequence) async throws {
        for try await buffer in output {
            let bytes = buffer.withUnsafeBytes { Array($0) }
            unread.withLock { $0 += bytes }
        }
    }

    public func send(_ signal: Int32) { Foundation.kill(pid, signal) }

    /// As `kill -9`.
    public func kill() { send(SIGKILL) }
    public func pause() { send(SIGSTOP) }
    public func resume() { send(SIGCONT) }

    public var hasEnded: Bool { code != nil }

    /// Its exit code, or the signal that killed it; nil while it runs.
    private var code: Int32? {
        var report = siginfo_t()
        // The library reaps it, and reports its status, only after the body. Until then the pid stays its own.
        waitid(P_PID, id_t(pid), &report, WEXITED | WNOHANG | WNOWAIT)
        return report.si_signo == SIGCHLD ? report._sifields._sigchld.si_status : nil
    }

    /// - Returns: its exit code, or the signal that killed it.
    public func waitForEnd() async throws -> Int32 {
        while true {
            if let code { return code }
            try await Task.sleep(for: .milliseconds(5))
        }
    }

    public func waitUntilWritten(_ text: String) async throws {
        while !unread.withLock({ String(decoding: $0, as: UTF8.self).contains(text) }) {
            try await Task.sleep(for: .milliseconds(5))
        }
        unread.withLock { $0 = [] }
    }

    /// Whether a member of a service, as it calls itself, is this process.
    public func isMember(_ name: String) -> Bool { name.hasSuffix("(pid \(pid))") }
}

/// A server for the test and the programs that it starts, and a session with it.
public func withServer(
    _ body: (TestingServer, ZooKeeper) async throws -> Void
) async throws {
    try await TestingServer.withServer { server in
        try await ZooKeeper.withSession(server.connectString) { zk in
            try await body(server, zk)
        }
    }
}

/// Waits for something that will be so.
public func eventually(
    _ claim: String, _ condition: () async throws -> Bool
) async throws {
    let end = ContinuousClock.now + .seconds(60)
    while try await !condition() {
        guard .now < end else { throw NotSo(claim: claim) }
        try await Task.sleep(for: .milliseconds(10))
    }
}

private struct NotSo: Error {
    let claim: String
}
