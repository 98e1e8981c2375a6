package import AviaryConfiguration
package import AviaryTLS
package import Logging

/// The admin port, which starts and stops with a server. HTTP is implemented in a target above this one.
package protocol AdminService: Sendable {
    /// Opens the ports that the configuration asks for. Returns nil if no admin port is configured.
    ///
    /// - Parameter clients: the client port's TLS context, whose superuser is accepted here too.
    static func start(_ monitor: Monitor, clients: TLSContext?, _ logger: Logger)
        async throws(LaunchError) -> Self?

    /// Logs the admin server's addresses. Call after the server has printed the client port.
    func announce()

    func stop() async
}
