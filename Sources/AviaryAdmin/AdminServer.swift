package import AviaryConfiguration
package import AviaryServer
import AviarySockets
package import AviaryTLS
package import Logging
import NIOCore
import NIOHTTP1
import NIOPosix
import Zab

/// The HTTP server for monitoring and administration. It has its own thread, so it responds even
/// when the client event loops are stuck, and never delays them.
package struct AdminServer: AdminService {
    private let group: MultiThreadedEventLoopGroup
    /// Runs the handlers, so that the event loop stays free for health checks.
    private let worker: NIOThreadPool
    private let channels: [any Channel]
    private let pendingAnswers: ConnectionCount?
    /// Log messages with the addresses that the server listens on, or the reason why it is not
    /// listening.
    private let notes: [Logger.Message]
    private let logger: Logger

    private static let drainTimeout = Duration.seconds(4)

    package static func start(
        _ monitor: Monitor, clients: TLSContext?,
        _ logger: Logger
    ) async throws(LaunchError) -> AdminServer? {
        let configuration = monitor.settings
        let admin = configuration.admin
        guard admin.isEnabled || admin.servesMetricsApart else { return nil }
        UploadPlace.clear(below: configuration.dataDir)
        let group = try await MultiThreadedEventLoopGroup.yielding(loops: 1)
        let worker = NIOThreadPool(numberOfThreads: 1)
        worker.start()
        let heartbeat = Heartbeat(monitor)
        var channels: [any Channel] = []
        var notes: [Logger.Message] = []
        var pendingAnswers: ConnectionCount?
        do throws(LaunchError) {
            let tls = try AdminTLS(configuration, clients: clients, on: group.next(), logger)
            if admin.isEnabled {
                let host = admin.address ?? "127.0.0.1"
                let routes = AdminRoutes(
                    monitor: monitor, heartbeat: heartbeat,
                    browserGuard: BrowserGuard(isLocal: isLoopback(host), configuration),
                    commandPath: admin.commandPath)
                pendingAnswers = routes.pendingAnswers
                channels += try await open(
                    host, admin.port ?? AdminConfiguration.defaultPort, routes, tls, admin,
                    on: group, worker, &notes)
            }
            if admin.servesMetricsApart {
                let routes = AdminRoutes(
                    monitor: monitor, heartbeat: heartbeat,
                    browserGuard: BrowserGuard(
                        isLocal: isLoopback(admin.metricsHost), configuration),
                    commandPath: nil)
                let secure = try AdminTLS(forMetrics: configuration, on: group.next(), logger)
                for port in Set([admin.metricsPort, admin.metricsSecurePort]).sorted()
                where port >= 0 {
                    channels += try await open(
                        admin.metricsHost, port, routes,
                        port == admin.metricsSecurePort ? secure : nil,
                        admin, on: group, worker, &notes)
                }
            }
        } catch {
            for channel in channels { channel.close(promise: nil) }
            try? await worker.shutdownGracefully()
            try? await group.shutdownGracefully()
            throw error
        }
        return AdminServer(
            group: group, worker: worker, channels: channels, pendingAnswers: pendingAnswers,
            notes: notes, logger: logger)
    }

    package func announce() { for note in notes { logger.info(note) } }

    package func stop() async {
        for channel in channels { channel.close(promise: nil) }
        // Wait for pending responses: they complete on this event loop, so the loop must not be
        // shut down before them.
        let deadline = ContinuousClock.now + Self.drainTimeout
        do {
            while pendingAnswers?.isEmpty == false, ContinuousClock.now < deadline {
                try? await Task.sleep(for: .milliseconds(20))
            }
            try await worker.shutdownGracefully()
            try await group.shutdownGracefully()
        } catch {
            logger.debug("stopping the admin server failed", metadata: ["error": "\(error)"])
        }
    }

    private static func isLoopback(_ host: String) -> Bool {
        HostText.isLoopback(canonical: HostText.canonical(host))
    }

    /// - Returns: no channels if the port is in use and was not configured explicitly.
    private static func open(
        _ host: String, _ port: Int, _ routes: AdminRoutes, _ tls: AdminTLS?,
        _ admin: AdminConfiguration, on group: MultiThreadedEventLoopGroup, _ worker: NIOThreadPool,
        _ notes: inout [Logger.Message]
    ) async throws(LaunchError) -> [any Channel] {
        let endpoint = PeerAddress.Endpoint(host, port)
        do {
            let loop = group.next()
            let sockets = try await loop.flatSubmit {
                let limits = AdminLimits(
                    timeout: .milliseconds(Int64(admin.idleMilliseconds)), worker: worker)
                return ListeningSockets.open(
                    [endpoint], onlyIPv4: routes.monitor.settings.listensOnIPv4Only,
                    with: bootstrap(on: loop, limits, routes, tls), on: loop)
            }.get()
            let port = sockets.channels.first?.localAddress?.port ?? port
            let place = PeerAddress.Endpoint(host, port)
            let others =
                routes.commandPath == nil ? "" : ", health checks and the console"
            notes.append("metrics\(others) are at \(place), by \(tls?.protocols ?? "HTTP")")
            return sockets.channels
        } catch {
            let isAskedFor =
                admin.isPortRequired || routes.commandPath == nil
            let reason = "the admin server cannot bind \(endpoint): \(plainText(of: error))"
            guard isAskedFor else {
                notes.append(
                    "\(reason); running without it; set admin.serverPort to use another port")
                return []
            }
            let remedy =
                routes.commandPath == nil
                ? "metricsProvider.httpPort or httpsPort"
                : "admin.serverPort, or admin.enableServer=false"
            throw LaunchError(message: "\(reason); set another \(remedy)", exitCode: 1)
        }
    }

    private static func bootstrap(
        on loop: any EventLoop, _ limits: AdminLimits, _ routes: AdminRoutes, _ tls: AdminTLS?
    ) -> ServerBootstrap {
        let limits = NIOLoopBound(limits, eventLoop: loop)
        return ServerBootstrap(group: loop)
            .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            .serverChannelOption(.backlog, value: 1024)
            .serverChannelInitializer(listenerKeptFromChildren)
            .childChannelOption(.maxMessagesPerRead, value: 1)
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.keepFromChildren()
                    try routes.monitor.meter(channel)
                    let handler = AdminHandler(channel, routes, limits.value)
                    let pipeline = channel.pipeline.syncOperations
                    if let tls {
                        try pipeline.addHandler(tls.detector(for: handler, routes.monitor))
                    }
                    // Let the decoder accept twice the head limit, so that a moderately oversized
                    // request head gets an explanatory error response.
                    var decoding = NIOHTTPDecoderLimitConfiguration()
                    decoding.maxHeaderListSize = 2 * AdminRoutes.maximumHeadBytes
                    try pipeline.configureHTTPServerPipeline(
                        withEncoderConfiguration: .init(), withDecoderLimitConfiguration: decoding)
                    try pipeline.addHandler(handler)
                }
            }
    }
}
