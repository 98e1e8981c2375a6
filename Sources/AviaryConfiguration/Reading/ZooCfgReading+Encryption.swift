import AviaryTLS
import AviaryWire

/// Warnings about `ssl.` keys that have no effect.
extension ZooCfgReading {
    mutating func finishEncryption() {
        let encryption = configuration.encryption
        if let name = encryption.members.protocolName, TLSSettings.Version(rawValue: name) == nil {
            warn("ssl.quorum.protocol", "has no effect: only TLSv1.2 and TLSv1.3 are supported")
        }
        finishMetrics()
        if configuration.clientPort > 0, configuration.clientPort == encryption.secureClientPort,
            configuration.clientPortAddress == encryption.secureClientPortAddress
        {
            warn(
                "secureClientPort",
                "and the plaintext client port are both \(configuration.clientPort); use two "
                    + "ports, or one with client.portUnification=true")
        }
        for side in TLSSide.zooKeeper {
            warnAboutSuites(of: side)
            let isUsed =
                (side == .clients ? encryption.isUsedByClients : encryption.isUsedByMembers)
                || configuration.adminKeys == side
            let key = "\(side.prefix)keyStore.location"
            if !isUsed && encryption[side].keyStore.location != nil && lines[key] != nil {
                let missing = side == .clients ? "secureClientPort=2281" : "sslQuorum=true"
                warn(key, "has no effect without a line such as \(missing)")
            }
        }
    }

    /// Source: PrometheusMetricsProvider, ZooKeeper 3.10.
    private mutating func finishMetrics() {
        if configuration.admin.metricsSecurePort >= 0 {
            if configuration.origins["metricsProvider.httpPort"] == nil {
                configuration.admin.metricsPort = -1
            }
            warnAboutSuites(of: .metrics)
        } else if configuration.encryption.metrics.keyStore.location != nil {
            warn(
                "metricsProvider.ssl.keyStore.location",
                "has no effect without a line such as metricsProvider.httpsPort=7443")
        }
    }

    private mutating func warnAboutSuites(of side: TLSSide) {
        let names = (configuration.encryption[side].cipherSuites ?? "").split(separator: ",")
            .map { String($0).trimmed }
        let unknown = names.filter { !TLSSettings.knownSuites.contains($0) }
        if unknown.isEmpty || unknown.count == names.count { return }
        warn(
            "\(side.prefix)ciphersuites",
            "has suites that Aviary does not have, which are left out: "
                + unknown.joined(separator: ", ").onOneLine)
    }
}
