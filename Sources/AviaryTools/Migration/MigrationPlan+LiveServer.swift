import AviaryConfiguration
import AviaryCore
import AviaryWire
import Zab

/// Compares the plan with what Apache's server does.
extension MigrationPlan {
    private struct Expectation {
        let subject: String
        let found: String?
        let planned: String
        /// Prefixes of the keys with which an operator asks for a difference.
        let keys: [String]
    }

    mutating func adapt(to facts: ServerFacts) {
        for key in settings.keys.sorted() where facts.release.predates(key) && changes[key] == nil {
            settings[key] = nil
            reportIgnored(key, "Apache \(facts.release.text) does not know it")
        }
        for (key, value) in facts.release.stricterDefaults where settings[key] == nil {
            propose(key, value)
        }
        let addresses = (facts.sockets ?? []).map(\.address)
        if addresses.contains("0.0.0.0"), !addresses.contains(where: { $0.contains(":") }) {
            propose(Self.ipv4Key, "true")
        }
    }

    mutating func reportContradictions(
        _ configuration: ServerConfiguration, _ profile: ServerProfile
    ) {
        for each in expectations(configuration, profile) + logins(configuration, profile) {
            guard let found = each.found, found != ServerProfile.unknown,
                !found.split(separator: ", ").contains(each.planned[...]),
                !changes.keys.contains(where: { each.keys.contains(where: $0.hasPrefix) })
            else { continue }
            report.add(
                .errors, each.subject,
                "\(found) in Apache, but \(each.planned) with these settings; have its files changed since it started, or "
                    + "does it use JAVA_TOOL_OPTIONS? Restart it, or choose with --set \(each.keys[0])=VALUE"
            )
        }
        guard let sockets = profile.facts.sockets else {
            return report.add(
                .lost, "the check of listening sockets",
                "Apache's process cannot be inspected; run as its user, or as root")
        }
        let tls = configuration.encryption
        checkSocket(
            "clientPort", configuration.clientPortAddress, configuration.clientPort, within: sockets
        )
        checkSocket(
            "secureClientPort", tls.secureClientPortAddress, tls.secureClientPort, within: sockets)
    }

    private mutating func checkSocket(
        _ key: String, _ host: String?, _ port: Int, within sockets: [ListeningSocket]
    ) {
        let isChosen = changes[key] != nil && !sockets.contains { $0.port == port }
        guard port > 0, !isChosen, changes[key + "Address"] == nil, changes[Self.ipv4Key] != "false"
        else { return }
        let isWildcard = HostText.isWildcard(canonical: HostText.canonical(host ?? "::"))
        let addresses = isWildcard ? ["0.0.0.0", "::"] : host.flatMap(HostAddresses.texts) ?? []
        let planned = addresses.filter { settings[Self.ipv4Key] != "true" || !$0.contains(":") }
            .map { ListeningSocket(address: $0, port: port) }
        guard let new = planned.first(where: { socket in !sockets.contains { $0.covers(socket) } })
        else { return }
        let change = sockets.first { $0.port == port }.map { "Address=\($0.address)" } ?? "="
        report.add(
            .errors, key,
            "Aviary would take clients on \(new), where Apache does not listen; pass --set \(key)\(change)"
        )
    }

    private func expectations(_ configuration: ServerConfiguration, _ profile: ServerProfile)
        -> [Expectation]
    {
        let longest = min(
            Int(configuration.core.maximumSessionTimeoutMilliseconds),
            ServerProfile.sessionMilliseconds)
        return [
            Expectation(
                subject: "the mode", found: profile.facts.isStandalone ? "standalone" : "a member",
                planned: configuration.ensemble == nil ? "standalone" : "a member",
                keys: ["standaloneEnabled"]),
            Expectation(
                subject: "the longest session timeout",
                found: profile.values["limit.maxSessionTimeout"],
                planned: "\(longest)", keys: ["maxSessionTimeout", "tickTime"]),
        ]
    }

    private func logins(_ configuration: ServerConfiguration, _ profile: ServerProfile)
        -> [Expectation]
    {
        let required = configuration.security.requiredSchemes.map { "\($0)" }
        let keys = ["sessionRequireClientSASLAuth", "enforce.auth.", "authProvider."]
        func outcome(with scheme: String) -> String {
            required.isEmpty || required.contains("ip") || required.contains(scheme)
                ? "admitted" : ServerProfile.refused
        }
        let needsCertificate = configuration.encryption.clients.clientAuth.lowercased() == "need"
        let checksACLs = profile.values.values.contains { $0.hasSuffix("subject to ACLs") }
        let users = profile.values.filter { $0.key.hasPrefix("login.sasl.") }.sorted(by: <).map {
            Expectation(
                subject: $0, found: $1, planned: outcome(with: "sasl"), keys: [Self.jaasKey] + keys)
        }
        return users + [
            Expectation(
                subject: "anonymous clients", found: profile.values[ServerProfile.anonymous],
                planned: outcome(with: "ip"), keys: keys),
            Expectation(
                subject: "TLS clients without a certificate",
                found: profile.values["login.tls-without-certificate"],
                planned: needsCertificate ? ServerProfile.refused : "admitted",
                keys: ["ssl.clientAuth"]),
            Expectation(
                subject: "ACLs", found: checksACLs ? "checked" : nil,
                planned: configuration.core.skipACL ? "skipped" : "checked", keys: ["skipACL"]),
        ]
    }
}
