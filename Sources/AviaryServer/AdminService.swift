package import AviaryConfiguration
package import AviaryTLS
package import Logging

/// The admin server, which starts and stops with a `Server`. The HTTP implementation is in
/// `AviaryAdmin`, which depends on this target.
package protocol AdminService: Sendable {
    /// Opens the ports that the configuration asks for. Returns nil if no admin port is configured.
    ///
    /// - Parameter clients: the client port's TLS context, so that the admin port can accept the
    ///   superuser's client certificate too.
    static func start(_ monitor: Monitor, clients: TLSContext?, _ logger: Logger)
        async throws(LaunchError) -> Self?

    /// Logs the admin server's addresses. Call after the server has printed the client port.
    func announce()

    func stop() async
}
