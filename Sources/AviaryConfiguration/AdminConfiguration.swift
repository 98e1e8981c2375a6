import AviaryTLS

/// The keys about what a server answers by HTTP.
package struct AdminConfiguration: Sendable, Hashable {
    package var isEnabled = true
    /// Nil: this machine only.
    ///
    /// Deviation: Apache listens on all addresses.
    package var address: String?
    /// Nil: 8080, if nobody else has it.
    package var port: Int?
    package var commandPath = "/commands"
    package var idleMilliseconds = 30_000
    /// Whether connections with TLS are taken besides those without.
    package var portUnification = false
    package var forcesHTTPS = false
    package var needsClientCertificate = false
    package var servesSnapshots = true
    package var takesSnapshots = true
    /// Whether `aviary backup` may download a snapshot from the TLS client port.
    package var servesBackups = true
    /// Between two snapshots.
    ///
    /// Deviation: Apache's manual says 5 minutes, and its server takes the milliseconds for microseconds.
    package var rateLimitMilliseconds = 300
    package var isConsoleReadOnly = false
    package var exposesPaths = false
    /// `metricsProvider.className`, of which one serves metrics on a port of their own.
    package var metricsProvider: String?
    package var metricsHost = "0.0.0.0"
    /// -1: there is none, as with only `httpsPort`.
    package var metricsPort = 7000
    /// -1: there is none. If it equals `metricsPort`, that port serves both HTTP and HTTPS.
    package var metricsSecurePort = -1
    package var metricsNeedsClientCertificate = true
    package var metricsWantsClientCertificate = true

    package static let defaultPort = 8080
    package static let prometheusProvider =
        "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider"

    /// Source: PrometheusMetricsProvider, ZooKeeper 3.9.5.
    package var servesMetricsApart: Bool {
        metricsProvider?.hasSuffix("PrometheusMetricsProvider") == true
    }

    package var servesMetricsWithTLS: Bool { servesMetricsApart && metricsSecurePort >= 0 }

    var metricsClientCertificate: TLSSettings.ClientCertificate {
        metricsNeedsClientCertificate ? .need : metricsWantsClientCertificate ? .want : .none
    }
}
