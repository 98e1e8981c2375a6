import FoundationEssentials
import Programs
import Testing

@testable import MidoNet

/// A real `redis-server` or `valkey-server` without persistence, at a loopback address of its own.
struct Redis {
    static let path = (ProcessInfo.processInfo.environment["PATH"] ?? "").split(separator: ":")
        .flatMap { ["\($0)/redis-server", "\($0)/valkey-server"] }
        .first { FileManager.default.isExecutableFile(atPath: $0) }

    let host = "127." + (0..<3).map { _ in "\(Int.random(in: 1...254))" }.joined(separator: ".")
    let port = Int.random(in: 20_000..<30_000)

    func url(login: String = "", database: Int = 0) throws -> RedisURL {
        try #require(RedisURL(argument: "redis://\(login)\(host):\(port)/\(database)"))
    }

    /// Runs the server during `body`. Each run starts empty.
    func run(password: String = "", _ body: (Program) async throws -> Void) async throws {
        let arguments = [
            "--bind", host, "--port", "\(port)", "--save", "", "--protected-mode", "no",
            "--requirepass", password,
        ]
        try await Program.withProgram(#require(Self.path), arguments) { server in
            try await server.waitUntilWritten("Ready to accept connections")
            try await body(server)
        }
    }
}

extension Trait where Self == ConditionTrait {
    static var needsRedis: Self { .enabled(if: Redis.path != nil, "redis-server is not installed") }
}
