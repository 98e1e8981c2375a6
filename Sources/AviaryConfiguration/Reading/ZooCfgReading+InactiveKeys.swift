/// Settings that look like protection, and have no effect.
extension ZooCfgReading {
    mutating func warnAboutInactiveKeys() {
        let security = configuration.security
        if !security.enforceAuthEnabled, !security.sessionRequireClientSASLAuth {
            warnAboutKeys(
                "enforce.auth.schemes",
                without: "enforce.auth.enabled=true; clients need not authenticate")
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

    /// Reports those of the entries that are keys of `zoo.cfg` and are not set elsewhere.
    mutating func warnAboutIgnored(_ entries: [PropertiesText.Entry]) {
        for entry in entries where configuration.origins[entry.key] == nil {
            switch ConfigurationKey.named(entry.key)?.use {
            case .setting?, .family?:
                advise(entry, "is ignored in this variable; set it in zoo.cfg or SERVER_JVMFLAGS")
            default: break
            }
        }
    }

    private mutating func warnAboutKeys(_ prefix: String, without requirement: String) {
        for entry in configuration.origins.entries where entry.key.hasPrefix(prefix) {
            advise(entry, "has no effect without \(requirement)")
        }
    }

    private mutating func advise(_ entry: PropertiesText.Entry, _ message: String) {
        warn(entry, message)
        warnings[warnings.count - 1].isAdvisory = true
    }
}
