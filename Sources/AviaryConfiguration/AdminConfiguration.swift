import AviaryTLS
import Zab

/// The settings of the admin and metrics HTTP servers.
package struct AdminConfiguration: Sendable, Hashable {
    /// Overrides the rule that the admin port shows nodes only to administrators and local clients.
    package enum NodeAccess: String, CaseIterable, Sendable {
        case closed, open

        package static let key = "admin.nodeAccess"
    }

    package var isEnabled = true
    /// The address to listen on; nil means loopback only.
    ///
    /// Deviation: Apache listens on all addresses.
    package var address: String?
    /// Further names by which browsers and proxies call this server, comma-separated.
    package var hostNames: String?
    /// The admin port; nil selects 8080, or no admin server if that port is in use.
    package var port: Int?
    package var commandPath = "/commands"
    package var idleMilliseconds = 30_000
    /// Whether the port accepts TLS as well as plaintext.
    package var portUnification = false
    package var forcesHTTPS = false
    package var needsClientCertificate = false
    package var servesSnapshots = true
    package var takesSnapshots = true
    /// Whether `aviary backup` may download a snapshot from a client port.
    package var servesBackups = true
    /// The minimum interval between snapshots.
    ///
    /// Deviation: Apache's manual says 5 minutes, and its server treats the milliseconds as
    /// microseconds.
    package var rateLimitMilliseconds = 300
    package var isConsoleReadOnly = false
    package var exposesPaths = false
    package var nodeAccess: NodeAccess?
    /// `metricsProvider.className`. The Prometheus provider serves metrics on a separate port.
    package var metricsProvider: String?
    package var metricsHost = "0.0.0.0"
    /// The metrics HTTP port. -1 disables it, as when only `httpsPort` is set.
    package var metricsPort = 7000
    /// The metrics HTTPS port; -1 disables it. If it equals `metricsPort`, that port serves both
    /// HTTP and HTTPS.
    package var metricsSecurePort = -1
    package var metricsNeedsClientCertificate = true
    package var metricsWantsClientCertificate = true

    package static let defaultPort = 8080
    package static let prometheusProvider =
        "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider"

    private var isOpenToOtherHosts: Bool {
        isEnabled && address.map { HostText.isLoopback(canonical: HostText.canonical($0)) } == false
    }

    var nodeAccessText: String {
        get { nodeAccess?.rawValue ?? "" }
        set { nodeAccess = NodeAccess(rawValue: newValue) }
    }

    /// Source: PrometheusMetricsProvider, ZooKeeper 3.9.5.
    package var servesMetricsApart: Bool {
        metricsProvider?.hasSuffix("PrometheusMetricsProvider") == true
    }

    package var servesMetricsWithTLS: Bool { servesMetricsApart && metricsSecurePort >= 0 }

    var metricsClientCertificate: TLSSettings.ClientCertificate {
        metricsNeedsClientCertificate ? .need : metricsWantsClientCertificate ? .want : .none
    }
}

extension AdminConfiguration {
    /// Whether a server stops if it cannot bind the admin port. It does without one that nobody asked for.
    package var isPortRequired: Bool { port != nil || isOpenToOtherHosts }
}
