package import ArgumentParser
package import AviaryClient

/// The options of a command that opens a session.
package struct ServerOptions: ParsableArguments {
    @Option(
        name: [.customLong("server"), .customLong("server", withSingleDash: true)],
        help: ArgumentHelp(
            "The servers, separated by commas, and an optional chroot. Defaults to AVIARY_SERVER, "
                + "the client directory's servers, or localhost. The default port is 2181, or the directory's.",
            valueName: "host:port,…/path"))
    package var namedServers: String?

    @Option(
        name: .customLong("session-timeout"),
        help: ArgumentHelp(
            "The session timeout, as in 500ms, 30s or 2m. (default: 10s; 30s in shell and bench)",
            valueName: "duration"))
    package var namedSessionTimeout: SecondsArgument?

    @OptionGroup package var encryption: ClientEncryption
    @OptionGroup package var sasl: SASLOptions

    /// The login credentials, for a command that has `--auth`.
    package var credentials: [AuthCredential] = []

    package init() {}

    private enum CodingKeys: CodingKey {
        case namedServers, namedSessionTimeout, encryption, sasl
    }

    /// The connect string, from the option or its defaults.
    package var server: String {
        get { encryption.servers(namedServers) }
        set { namedServers = newValue }
    }

    package var sessionTimeout: SecondsArgument { namedSessionTimeout ?? SecondsArgument(10) }

    /// A client's configuration, with all the logins of these options.
    package func logins() throws -> ClientConfiguration {
        var configuration = ClientConfiguration()
        configuration.credentials = credentials
        configuration.tls = try encryption.tls()
        configuration.use(try sasl.login())
        return configuration
    }

    package func withSession<Result: Sendable>(
        _ body: (ZooKeeper) async throws -> Result
    ) async throws -> Result {
        var configuration = try logins()
        configuration.sessionTimeout = sessionTimeout.duration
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
