import AviaryConfiguration
import AviaryCore
import AviaryServer
import AviaryTLS
import AviaryWire
import Logging
import NIOCore

/// HTTPS on the admin port (`admin.forceHttps`, `admin.portUnification`) or on the metrics port.
struct AdminTLS: Sendable {
    private let context: TLSContext
    private let isForced: Bool
    /// Whether a certificate's subject is a ZooKeeper identity. False for metrics scrapers, whose
    /// CA is not trusted to identify clients.
    private var identifiesClients = true
    /// The client port's context.
    private var clients: TLSContext?

    /// Returns nil if the admin port does not use TLS.
    ///
    /// Deviation: when the admin port uses the quorum's key store, Apache trusts only the quorum's
    /// CA. Aviary also accepts the client certificates of administrators and grantees.
    init?(
        _ configuration: ServerConfiguration, clients: TLSContext?, on loop: any EventLoop,
        _ logger: Logger
    ) throws(LaunchError) {
        guard let side = configuration.adminKeys else { return nil }
        self.clients = clients
        isForced = configuration.admin.forcesHTTPS
        let hasOneTrustStore =
            side != .members || clients == nil
            || Self.guests(configuration.privileges, configuration.security).isEmpty
        context = try TLSContext(configuration, side, as: [.server], logger) {
            $0.clientCertificate = configuration.admin.needsClientCertificate ? .need : .none
            $0.sendsCANames = hasOneTrustStore
        }
        context.lookAfter(
            CertificateChecks(configuration, side, isAdminPort: true), on: loop, logger)
    }

    /// Sets up TLS for the metrics port. Returns nil if `metricsProvider.httpsPort` is not set.
    init?(forMetrics configuration: ServerConfiguration, on loop: any EventLoop, _ logger: Logger)
        throws(LaunchError)
    {
        let admin = configuration.admin
        guard admin.servesMetricsWithTLS else { return nil }
        isForced = admin.metricsSecurePort != admin.metricsPort
        identifiesClients = false
        context = try TLSContext(configuration, .metrics, as: [.server], logger)
        context.lookAfter(CertificateChecks(configuration, .metrics), on: loop, logger)
    }

    private static func guests(_ privileges: Privileges, _ security: SecurityConfiguration)
        -> [String]
    {
        privileges.identities.filter { $0.scheme == "x509" }.map { "\($0.id)" }
            + [security.x509SuperUser].compactMap(\.self)
    }

    var protocols: String { isForced ? "HTTPS" : "HTTP and HTTPS" }

    /// A handler that detects TLS, to be added before the HTTP handlers.
    func detector(for handler: AdminHandler, _ monitor: Monitor) -> FirstByte {
        FirstByte { byte, channel in
            guard byte == FirstByte.ofTLS else {
                if isForced {
                    channel.close(promise: nil)
                } else {
                    monitor.count { $0.plainVisitors += 1 }
                }
                return !isForced
            }
            let detector = try channel.pipeline.syncOperations.handler(type: FirstByte.self)
            var expectation = TLSExpectation(roles: [.client])
            if monitor.settings.adminKeys == .members {
                expectation.guests = clients.map {
                    (Self.guests(monitor.privileges, monitor.settings.security), $0)
                }
            }
            let checksAddress = monitor.settings.encryption.clients.clientHostnameVerification
            let names = checksAddress ? ["\(handler.remote.host)"] : nil
            try context.accept(
                channel, at: .after(detector), expecting: expectation, within: .seconds(10)
            ) {
                switch $0 {
                case .success(let peer):
                    handler.secured(
                        certificate: identifiesClients ? peer?.name : nil,
                        isGuest: peer?.isGuest == true,
                        isClient: peer.flatMap { clients?.adopt($0, on: channel, names: names) }
                            == true)
                case .failure(let failure):
                    guard failure.isRefusal else { return }
                    monitor.countRefusedCredential()
                    monitor.report(
                        "TLS handshake", of: handler.remote, "\(handler.remote.host) \(failure)")
                }
            }
            return true
        }
    }
}
