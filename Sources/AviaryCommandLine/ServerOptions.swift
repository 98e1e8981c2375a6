package import ArgumentParser
package import AviaryClient

/// Where a recipe's command finds its servers.
package struct ServerOptions: ParsableArguments {
    @Option(
        name: [.customLong("server"), .customLong("server", withSingleDash: true)],
        help: ArgumentHelp(
            "The servers, separated by commas, and an optional path put before all paths.",
            valueName: "host:port,…/path"))
    package var server = "localhost:2181"

    @Option(
        help: ArgumentHelp(
            "How long the session outlives a broken connection.", valueName: "seconds"))
    var sessionTimeout = SecondsArgument(10)

    @OptionGroup package var encryption: ClientEncryption

    /// Who asks, where a command has an option for it.
    package var credentials: [AuthCredential] = []

    package init() {}

    private enum CodingKeys: CodingKey { case server, sessionTimeout, encryption }

    package func withSession<Result: Sendable>(
        _ body: (ZooKeeper) async throws -> Result
    ) async throws -> Result {
        var configuration = ClientConfiguration()
        configuration.sessionTimeout = .nanoseconds(sessionTimeout.nanoseconds)
        configuration.credentials = credentials
        configuration.tls = try encryption.tls()
        return try await ZooKeeper.withSession(server, configuration: configuration) { zk in
            do throws(ClientError) {
                try await zk.connect(within: configuration.sessionTimeout)
            } catch {
                guard error.code == .timedOut else { throw error }
                throw Unreachable(description: error.cause)
            }
            return try await body(zk)
        }
    }
}

struct Unreachable: Error, CustomStringConvertible {
    let description: String
}
