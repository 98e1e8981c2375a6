import AviaryCore

/// Monitoring and administration.
extension ConfigurationKey {
    @KeyList static var monitoring: [ConfigurationKey] {
        ConfigurationKey(
            "minimumLogLevel",
            .oneOf(
                \.minimumLogLevel,
                ["trace", "debug", "info", "notice", "warning", "error", "critical"]),
            "The lowest level that is logged. SIGHUP [reloads](configuration.md#reload-the-configuration) it.",
            default: "`--log-level`", example: "debug", note: "Aviary's own key.")
        ConfigurationKey(
            "slowRequestThreshold",
            .number(\.core.slowRequestThresholdMilliseconds, of: "milliseconds"),
            "A request that takes this long is recorded as [slow](monitor.md#why-requests-are-slow). 0 records none.",
            note: "Aviary's own key.")
        ConfigurationKey(
            "admin.enableServer", .boolean(\.admin.isEnabled),
            "Whether metrics, health checks and Apache's admin commands are served by HTTP.")
        ConfigurationKey(
            "admin.serverAddress", .optionalText(\.admin.address),
            "The address that the admin server binds.",
            default: "127.0.0.1", example: "0.0.0.0", note: "Apache: all addresses.")
        ConfigurationKey(
            "admin.hostNames", .optionalText(\.admin.hostNames),
            "The [names](monitor.md#host-names) that browsers and proxies use for the admin server, comma-separated.",
            example: "zk1.example.com", note: "Aviary's own key.")
        ConfigurationKey(
            AdminConfiguration.NodeAccess.key,
            .oneOf(\.admin.nodeAccessText, AdminConfiguration.NodeAccess.allCases.map(\.rawValue)),
            "[Who sees nodes](access.md#nodes-on-the-admin-port) on the admin port. `closed`: administrators and identities with a feed grant; `open`: everybody whom ACLs and `enforce.auth` allow.",
            default: "administrators, and clients on loopback", example: "closed",
            note: "Aviary's own key."
        )
        ConfigurationKey(
            "admin.serverPort", .optionalPort(\.admin.port),
            "The admin server's port. If this is unset and 8080 is taken, the server starts without an admin server.",
            default: "8080", example: "8080")
        ConfigurationKey(
            "admin.commandURL", .text(\.admin.commandPath), "The URL path of the admin commands.")
        ConfigurationKey(
            "admin.idleTimeout",
            .number(\.admin.idleMilliseconds, in: Setting.positive, of: "milliseconds"),
            "The admin server's timeout for receiving a request, preparing a response, or sending it."
        )
        ConfigurationKey(
            "admin.portUnification", .boolean(\.admin.portUnification),
            "Whether the admin port also accepts TLS, using the `ssl.quorum.` settings, or else `ssl.`."
        )
        ConfigurationKey(
            "admin.forceHttps", .boolean(\.admin.forcesHTTPS),
            "Whether the admin port accepts only TLS.")
        ConfigurationKey(
            "admin.needClientAuth", .boolean(\.admin.needsClientCertificate),
            "Whether the admin port's TLS clients need a certificate.")
        ConfigurationKey(
            "admin.snapshot.enabled", .boolean(\.admin.servesSnapshots),
            "Whether administrators can copy the tree by HTTP.")
        ConfigurationKey(
            "networkBackup.enabled", .boolean(\.admin.servesBackups),
            "Whether `aviary backup` can copy the tree over the network, once or with `--follow`.",
            default: "`admin.snapshot.enabled`", note: "Aviary's own key.")
        ConfigurationKey(
            "admin.rateLimiterIntervalInMS",
            .number(\.admin.rateLimitMilliseconds, in: Setting.natural, of: "milliseconds"),
            "The minimum time between two snapshots by HTTP.",
            note: "Apache: 300000, which it treats as microseconds.")
        ConfigurationKey(
            "admin.restore.enabled", .boolean(\.admin.takesSnapshots),
            "Whether administrators can replace the tree of a standalone server by HTTP.")
        ConfigurationKey(
            "console.readOnly", .boolean(\.admin.isConsoleReadOnly),
            "Whether the console is read-only.", note: "Aviary's own key.")
        ConfigurationKey(
            "admin.exposePaths", .boolean(\.admin.exposesPaths),
            "Whether metrics and the lists of watches and ephemeral nodes show everybody the paths that ACLs hide.",
            note: "Aviary's own key. Apache always does.")
        ConfigurationKey(
            "admin.*", .none("the admin server has no such setting"),
            "Any other key with this prefix.")
        ConfigurationKey(
            "metricsProvider.className", .optionalText(\.admin.metricsProvider),
            "`…PrometheusMetricsProvider` serves `/metrics` on a port of its own as well.",
            example: AdminConfiguration.prometheusProvider)
        ConfigurationKey(
            "metricsProvider.httpHost", .text(\.admin.metricsHost),
            "The address of the metrics port.")
        ConfigurationKey(
            "metricsProvider.httpPort",
            .number(\.admin.metricsPort, in: Setting.portOrMinusOne, of: "a port"),
            "The metrics port for HTTP.", default: "7000, or none with `httpsPort`")
        ConfigurationKey(
            "metricsProvider.httpsPort",
            .number(\.admin.metricsSecurePort, in: Setting.portOrMinusOne, of: "a port"),
            "The metrics port for HTTPS. It may equal `httpPort`, which then serves both.",
            default: "none",
            example: "7443")
        ConfigurationKey(
            "metricsProvider.ssl.need.client.auth", .boolean(\.admin.metricsNeedsClientCertificate),
            "Whether a scraper needs a certificate for HTTPS.")
        ConfigurationKey(
            "metricsProvider.ssl.want.client.auth", .boolean(\.admin.metricsWantsClientCertificate),
            "Whether a scraper is asked for an optional certificate.")
        ConfigurationKey(
            "metricsProvider.*", .none("the metrics port has no such setting"),
            "Any other key with this prefix.")
        ConfigurationKey(
            "audit.enable", .boolean(\.core.audits),
            "Whether changes are written to the audit log, with the user who made them.")
        ConfigurationKey(
            "audit.file", .optionalText(\.auditFile),
            "The audit log's file; ten rotated files are kept.", default: "the server's log",
            example: "/var/log/aviary/audit.log", note: "Aviary's own key.")
        ConfigurationKey(
            "audit.impl.class",
            .refused(
                "names a Java class that logs changes; leave it out, and set audit.file",
                unless: "org.apache.zookeeper.audit.slf4jauditlogger"),
            "The Java class for audit logging.", default: "Apache's own")
    }
}
