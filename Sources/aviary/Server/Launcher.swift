import AviaryAdmin
import AviaryConfiguration
import AviaryServer
import AviarySystem
import Logging
import ServiceLifecycle
import Synchronization
import UnixSignals

/// Runs a server until it is told to stop.
enum Launcher {
    /// Returns after SIGTERM or SIGINT, when everything is closed.
    ///
    /// - Parameter started: called with a line for people when clients can connect.
    static func run(
        _ configuration: ServerConfiguration, logger: Logger,
        started: @escaping @Sendable (String) -> Void
    ) async throws(LaunchError) {
        let running = RunningServer()
        // From here on none of them ends the process, as by default each would.
        let signals = await UnixSignalsSequence(trapping: .sigquit, .sighup, .sigusr1, .sigusr2)
        let listener = Task { await running.answer(signals, logger) }
        defer { listener.cancel() }
        var quiet = logger
        quiet.logLevel = max(logger.logLevel, .warning)
        let group = ServiceGroup(
            configuration: ServiceGroupConfiguration(
                services: [
                    ServiceGroupConfiguration.ServiceConfiguration(
                        service: ServerService(
                            configuration: configuration, logger: logger, running: running,
                            started: started),
                        successTerminationBehavior: .gracefullyShutdownGroup,
                        failureTerminationBehavior: .cancelGroup)
                ], gracefulShutdownSignals: [.sigterm, .sigint], logger: quiet))
        do {
            try await group.run()
        } catch let error as LaunchError {
            throw error
        } catch {
            throw LaunchError(message: "\(error)", exitCode: 1)
        }
    }
}

/// The server, once there is one, for those who send signals to the process.
private final class RunningServer: Sendable {
    private let server = Mutex<Server?>(nil)

    func set(_ server: Server?) { self.server.withLock { $0 = server } }

    /// Runbooks send SIGQUIT to see what a server does: Java's prints its threads and goes on. A closed
    /// terminal and programs that rotate logs send SIGHUP.
    func answer(_ signals: UnixSignalsSequence, _ logger: Logger) async {
        for await signal in signals {
            guard signal == .sigquit else {
                logger.info("ignoring a signal", metadata: ["signal": "\(signal)"])
                continue
            }
            let report = server.withLock { $0 }?.report
            logger.notice("SIGQUIT: dumping the server's state and continuing")
            writeToStandardError(report ?? "the server is not running yet\n")
        }
    }
}

private struct ServerService: Service {
    let configuration: ServerConfiguration
    let logger: Logger
    let running: RunningServer
    let started: @Sendable (String) -> Void

    func run() async throws {
        let (failures, failed) = AsyncStream.makeStream(of: LaunchError.self)
        let server: Server
        do {
            server = try await cancelWhenGracefulShutdown {
                try await Server.start(configuration, admin: AdminServer.self, logger: logger) {
                    failed.yield($0)
                }
            }
        } catch {
            // Whoever waits for a port or a name may be told to stop.
            if Task.isShuttingDownGracefully { return }
            throw error
        }
        running.set(server)
        defer { running.set(nil) }
        started(
            "Aviary \(AviaryVersion.number) listens on \(places(of: server)), data in "
                + configuration.dataDir)
        server.announceAdminServer()
        // Not only with a quorum: the first member of an ensemble has to start without one.
        notify("READY=1")
        for await failure in failures.cancelOnGracefulShutdown() {
            await server.stop()
            throw failure
        }
        logger.info("stopping")
        notify("STOPPING=1")
        await server.stop()
    }

    private func notify(_ state: String) {
        do {
            try ServiceManager.notify(state)
        } catch {
            logger.warning("cannot notify systemd", metadata: ["error": "\(error)"])
        }
    }

    /// Where clients connect, without TLS and with it.
    private func places(of server: Server) -> String {
        let secure = server.securePort.map { port in
            let host = configuration.encryption.secureClientPortAddress ?? "0.0.0.0"
            return "\(PeerAddress.Endpoint(host, port)) with TLS"
        }
        let plain = server.plainPort.map { "\(configuration.clientEndpoint(port: $0))" }
        return [plain, secure].compactMap { $0 }.joined(separator: " and ")
    }
}
