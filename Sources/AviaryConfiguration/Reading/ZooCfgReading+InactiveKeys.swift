import AviaryDigests

/// Warnings and errors for settings that are set but have no effect.
extension ZooCfgReading {
    mutating func warnAboutInactiveKeys() {
        if let entry = configuration.origins.entries.last(where: {
            $0.key == "autopurge.retainTime"
        }),
            IntervalText.milliseconds(of: entry.value) ?? 0 < 0
        {
            advise(entry, "is negative, which keeps no extra history; write a duration such as 24h")
        }
        let security = configuration.security
        if !security.enforceAuthEnabled, !security.sessionRequireClientSASLAuth {
            warnAboutKeys(
                "enforce.auth.schemes",
                without: "enforce.auth.enabled=true; clients need not authenticate")
        }
        if security.providers.contains(.sasl), !security.hasSASL, !security.shutsEveryoneOut,
            let entry = configuration.origins.entries.first(where: {
                $0.value == SecurityConfiguration.Provider.sasl.rawValue
            })
        {
            advise(
                entry,
                "enables SASL, but there are no users; if Apache got them from JVM flags, run `aviary migrate`"
            )
        }
        if !configuration.encryption.memberSASL.isEnabled {
            warnAboutKeys("quorum.auth.kerberos.", without: "quorum.auth.enableSasl=true")
        }
        if !configuration.admin.servesMetricsApart, configuration.admin.metricsSecurePort >= 0 {
            warnAboutKeys(
                "metricsProvider.httpsPort",
                without: "metricsProvider.className=\(AdminConfiguration.prometheusProvider)")
        }
    }

    /// Whether a setting is valid, and weakens no protection.
    func isHarmless(_ entry: PropertiesText.Entry) -> Bool {
        var trial = ZooCfgReading(file: file)
        return !ConfigurationKey.mayWeaken(entry.key, value: entry.value)
            && (try? trial.take([entry])) != nil && trial.warnings.isEmpty
    }

    /// Warns about `zoo.cfg` keys that are set only in an environment variable that Aviary ignores.
    ///
    /// - Throws: if one of the ignored entries is a security setting.
    mutating func checkIgnored(_ entries: [PropertiesText.Entry]) throws(ConfigurationError) {
        let message = "is ignored in this variable; set it in zoo.cfg or SERVER_JVMFLAGS"
        for entry in entries where configuration.origins[entry.key] == nil {
            switch ConfigurationKey.named(entry.key)?.use {
            case .setting?, .family?:
                if ConfigurationKey.protects(entry.key) { throw refusal(entry, message) }
                advise(entry, message)
            case .refused(let reason, let harmless)? where ConfigurationKey.protects(entry.key):
                if harmless != entry.value.lowercased() { throw refusal(entry, reason) }
            default: break
            }
        }
    }

    /// Rejects an unknown key that may decide who is admitted.
    ///
    /// - Parameter ignored: the settings in variables that Aviary otherwise ignores.
    func checkUnknownTLSKeys(also ignored: [PropertiesText.Entry]) throws(ConfigurationError) {
        let entries = configuration.origins.entries + ignored
        guard var entry = entries.first(where: { configuration.mustNotIgnore($0.key) }) else {
            return
        }

        // The key may be a misspelled password's.
        entry.value = ""
        let meant = ConfigurationKey.name(meantBy: String(entry.key.trimmingPrefix("zookeeper.")))
        let advice =
            meant.map { "write \($0)" } ?? "correct it, or remove it if it has no such effect"
        throw refusal(entry, "is not a key of zoo.cfg, and may decide who is admitted; \(advice)")
    }

    /// Rejects `-Dcom.sun.net.ssl.checkRevocation=true`, with which Apache fetches revocation lists.
    ///
    /// Source: X509Util.buildX509TrustManager, ZooKeeper 3.10.0.
    func checkJavaRevocation() throws(ConfigurationError) {
        let property = "com.sun.net.ssl.checkRevocation"
        guard configuration.security.javaProperties.exposed[property]?.lowercased() == "true",
            let side = TLSSide.zooKeeper.first(where: {
                configuration.usesTLS($0) && configuration.encryption[$0].crlFile == nil
                    && configuration.origins["\($0.prefix)crl"] == nil
            })
        else { return }
        throw ConfigurationError(
            file: file, line: nil,
            reason: "-D\(property) is ignored, so revoked certificates would be admitted; put the "
                + "revocation lists into \(side.prefix)crlFile, or set \(side.prefix)crl=false")
    }

    /// Rejects `-Djavax.net.ssl.trustStore` if the members have no trust store of their own. In
    /// Apache's server that flag restricts the trusted CAs; Aviary ignores it, and would trust
    /// every public CA.
    func checkJavaTrustStore() throws(ConfigurationError) {
        let property = "javax.net.ssl.trustStore"
        guard configuration.security.javaProperties.exposed[property] != nil,
            configuration.ensemble != nil, configuration.encryption.isUsedByMembers,
            configuration.encryption.members.trustStore.location == nil
        else { return }
        throw ConfigurationError(
            file: file, line: nil,
            reason: "-D\(property) is ignored, so members would trust every public CA; name that "
                + "file in ssl.quorum.trustStore.location")
    }

    private mutating func warnAboutKeys(_ prefix: String, without requirement: String) {
        for entry in configuration.origins.entries where entry.key.hasPrefix(prefix) {
            advise(entry, "has no effect without \(requirement)")
        }
    }

    mutating func advise(_ entry: PropertiesText.Entry, _ message: String) {
        warn(entry, message)
        warnings[warnings.count - 1].isAdvisory = true
    }
}
