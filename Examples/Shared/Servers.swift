public import AviaryClient
import AviaryRecipes
import Glibc

/// An ensemble's address, with the settings for its sessions.
public struct Servers: Sendable {
    public let connectString: String
    public var configuration: ClientConfiguration

    public init(_ connectString: String, configuration: ClientConfiguration = .init()) {
        self.connectString = connectString
        self.configuration = configuration
        self.configuration.skipUnreadableNodes {
            say(
                "skipped, because its ACL denies reading: \("\($0)".debugDescription)",
                to: STDERR_FILENO)
        }
    }

    public func with(sessionTimeout: Duration) -> Servers {
        var servers = self
        servers.configuration.sessionTimeout = sessionTimeout
        return servers
    }

    public func withSession<Result: Sendable>(
        _ body: @escaping @Sendable (ZooKeeper) async throws -> Result
    ) async throws -> Result {
        try await ZooKeeper.withSession(connectString, configuration: configuration) { zk in
            try await zk.withShutdownOnCancellation { try await body(zk) }
        }
    }

    /// Runs `body` with a connected session, and again after a failure. It must be safe to repeat.
    @discardableResult
    public func withSessionRenewal<Result: Sendable>(
        _ body: @escaping @Sendable (ZooKeeper) async throws -> Result
    ) async throws -> Result {
        try await ZooKeeper.withSessionRenewal(
            connectString, repeatable: true, configuration: configuration
        ) { zk in
            try await zk.waitUntilConnected()
            return try await zk.withShutdownOnCancellation { try await body(zk) }
        }
    }
}
