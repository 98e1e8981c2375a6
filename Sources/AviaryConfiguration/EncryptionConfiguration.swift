package import AviaryDigests
import AviarySystem
package import AviaryTLS
import AviaryWire
import Zab

/// The connections that a set of `ssl.` keys applies to.
package enum TLSSide: Sendable, Hashable {
    case clients
    case members
    case metrics

    /// The sides that use ZooKeeper's own protocols. Both have the same set of keys.
    package static let zooKeeper = [clients, members]

    /// The prefix of this side's keys in `zoo.cfg`.
    package var prefix: String {
        switch self {
        case .clients: "ssl."
        case .members: "ssl.quorum."
        case .metrics: "metricsProvider.ssl."
        }
    }
}

/// The TLS settings.
package struct EncryptionConfiguration: Sendable, Hashable {
    /// The port that `aviary init` and the manual use for TLS.
    package static let usualSecurePort = 2281

    /// The TLS client port. -1 disables it, and 0 lets the system choose.
    package var secureClientPort = -1
    /// A host name or address; nil for all addresses.
    package var secureClientPortAddress: String?
    /// The value of `client.portUnification` as written; nil if it is not set.
    package var statedClientPortUnification: Bool?
    /// Whether members connect to each other with TLS.
    package var sslQuorum = false
    /// Whether the ports between members accept both TLS and plaintext.
    package var portUnification = false
    /// The maximum number of concurrent client handshakes; unlimited below 1.
    package var outstandingHandshakeLimit = 256
    /// The value of `fips-mode` as written; nil if it is not set, which imposes no restriction.
    package var fipsMode: String?
    /// `plaintext=accepted` records that unencrypted clients are intended.
    package var plaintext: String?
    package var allowsUnlistedServers = false
    package var memberSASL = MemberSASLKeys()
    package var clients = TLSKeys()
    package var members = TLSKeys()
    package var metrics = TLSKeys()

    package subscript(side: TLSSide) -> TLSKeys {
        get {
            switch side {
            case .clients: clients
            case .members: members
            case .metrics: metrics
            }
        }
        set {
            switch side {
            case .clients: clients = newValue
            case .members: members = newValue
            case .metrics: metrics = newValue
            }
        }
    }

    /// Whether `clientPort` also accepts TLS.
    ///
    /// Deviation: Apache's default is false. Curator replaces its connect string with the client
    /// addresses in the member lines, even if it uses TLS, and would then never reconnect.
    package var clientPortUnification: Bool {
        statedClientPortUnification ?? (secureClientPort >= 0)
    }

    package var isUsedByClients: Bool { secureClientPort >= 0 || clientPortUnification }
    package var isUsedByMembers: Bool { sslQuorum || portUnification }
    /// Whether every caller of the members' ports has proven to be one, with a certificate.
    package var verifiesMembers: Bool {
        sslQuorum && !portUnification
            && members.clientAuth.lowercased() == TLSSettings.ClientCertificate.need.rawValue
    }

    /// The configuration error that prevents SASL authentication between members; nil if there is
    /// none.
    ///
    /// Source: QuorumPeerConfig.parseProperties, ZooKeeper 3.9.5, and DIGEST-MD5 in SecurityUtils.
    func memberSASLProblem(jaasFile: String?, readFile: TextFileReader) -> String? {
        let prefix = "quorum.auth."
        let keys = memberSASL
        guard keys.isEnabled else {
            if !keys.learnerRequires && !keys.serverRequires { return nil }
            let key = keys.learnerRequires ? "learnerRequireSasl" : "serverRequireSasl"
            return
                "\(prefix)\(key)=true needs \(prefix)enableSasl=true; add that on all members first"
        }
        if keys.serverRequires && !keys.learnerRequires {
            return
                "\(prefix)serverRequireSasl=true needs \(prefix)learnerRequireSasl=true, or this server "
                + "could join no other; add that on all members first"
        }
        guard let jaasFile else {
            return "\(prefix)enableSasl=true needs the users' file; name it with "
                + "java.security.auth.login.config=/etc/aviary/jaas.conf"
        }
        if fipsMode?.lowercased() == "true", !keys.usesOnlyKerberos(jaasFile, readFile) {
            return
                "fips-mode=true does not allow \(prefix)enableSasl=true, whose DIGEST-MD5 is not a method "
                + "that FIPS approves; take one of them out, and use sslQuorum=true for encryption"
        }
        return nil
    }
}

/// The settings for SASL between members (`quorum.auth.`).
package struct MemberSASLKeys: Sendable, Hashable {
    /// Whether connecting peers may authenticate.
    package var isEnabled = false
    /// Whether this server authenticates when it connects.
    package var learnerRequires = false
    /// Whether connecting peers must authenticate.
    package var serverRequires = false
    /// The sections of the JAAS file.
    package var learnerSection = "QuorumLearner"
    package var serverSection = "QuorumServer"

    /// Whether the members' JAAS sections use only Kerberos. Also false if the file cannot be read,
    /// which the server reports when it loads the logins.
    fileprivate func usesOnlyKerberos(_ file: String, _ readFile: TextFileReader) -> Bool {
        guard let text = try? readFile(file) else { return false }
        return ([serverSection] + (learnerRequires ? [learnerSection] : [])).allSatisfy { section in
            let modules = try? LoginModule.all(in: section, jaas: text, file: file)
            return modules?.allSatisfy { $0.name == KerberosLogin.module } ?? false
        }
    }
}

/// One side's `ssl.` keys, as written in `zoo.cfg`.
package struct TLSKeys: Sendable, Hashable {
    /// The keys of one key store or trust store.
    package struct Store: Sendable, Hashable {
        package var location: String?
        package var keyLocation: String?
        package var password: Secret<String>?
        package var passwordPath: String?

        /// - Parameter place: resolves a relative path.
        fileprivate func file(_ place: (String) -> String) -> StoreFile? {
            guard let location else { return nil }
            var file = StoreFile(
                place(location), password: password?.exposed, passwordPath: passwordPath.map(place))
            file.keyPath = keyLocation.map(place)
            return file
        }
    }

    package var keyStore = Store()
    package var trustStore = Store()
    package var clientKeyStore = Store()
    package var serverTrustStore = Store()
    /// The protocol, by its Java name, such as `TLSv1.3`.
    package var protocolName: String?
    /// The enabled protocols, comma-separated.
    package var enabledProtocols: String?
    /// The cipher suites, by their Java names, comma-separated.
    package var cipherSuites: String?
    package var clientAuth = TLSSettings.ClientCertificate.need.rawValue
    package var hostnameVerification = true
    package var clientHostnameVerification = false
    package var allowReverseDnsLookup = false
    package var crlFile: String?
    /// How long the peer may take to start its handshake; values below 1 select 5000.
    package var detectionTimeoutMilliseconds = Self.defaultDetectionTime

    /// The default detection timeout, in milliseconds.
    package static let defaultDetectionTime = 5000

    package init() {}
}

extension ServerConfiguration {
    /// A warning if the plaintext client port is reachable from other hosts and clients do not use
    /// TLS; otherwise nil.
    package var plaintextWarning: String? {
        let address = HostText.canonical((clientPortAddress ?? "0.0.0.0").withoutBrackets)
        guard clientPort >= 0, !HostText.isLoopback(canonical: address),
            !encryption.isUsedByClients,
            encryption.plaintext?.lowercased() != "accepted"
        else { return nil }
        return
            "clients on \(clientEndpoint(port: clientPort)) are not encrypted, and whoever reaches it may "
            + "connect; aviary init --help says how to add TLS beside it; plaintext=accepted ends this warning"
    }

    /// Whether any port uses this side's keys.
    package func usesTLS(_ side: TLSSide) -> Bool {
        switch side {
        case .clients: encryption.isUsedByClients || adminKeys == side
        case .members: encryption.isUsedByMembers && ensemble != nil || adminKeys == side
        case .metrics: admin.servesMetricsWithTLS
        }
    }

    /// Whether ignoring a key may admit peers that Apache's server refuses. That holds for every
    /// unknown key of a side with TLS, since it may be misspelled, or come from a later release.
    package func mustNotIgnore(_ key: String) -> Bool {
        let name = String(key.trimmingPrefix("zookeeper."))
        let sides: [TLSSide] = [.members, .clients, .metrics]
        guard let side = sides.first(where: { name.hasPrefix($0.prefix) }) else { return false }
        return ConfigurationKey.named(name)?.name != name && usesTLS(side)
    }

    /// Resolves one side's keys into settings, without reading the files.
    ///
    /// - Parameter exists: whether a file exists. A relative path is resolved against the working
    ///   directory, or else the directory of `zoo.cfg`.
    package func tlsSettings(
        _ side: TLSSide, exists: (String) -> Bool
    ) throws(ConfigurationError) -> TLSSettings {
        let keys = encryption[side]
        func place(_ path: String) -> String { path.located(beside: file, exists: exists) }

        var settings = TLSSettings()
        settings.keyStore = keys.keyStore.file(place)
        settings.trustStore = keys.trustStore.file(place)
        settings.clientKeyStore = keys.clientKeyStore.file(place)
        settings.serverTrustStore = keys.serverTrustStore.file(place)
        settings.revocationFile = keys.crlFile.map(place)
        settings.versions = try versions(keys, side)
        settings.cipherSuites = try cipherSuites(keys, side)
        settings.clientCertificate =
            side == .metrics
            ? admin.metricsClientCertificate
            : TLSSettings.ClientCertificate(rawValue: keys.clientAuth.lowercased()) ?? .need
        return settings
    }

    /// Source: X509Util.getDefaultProtocol and SSLContextAndOptions.getEnabledProtocols, ZooKeeper
    /// 3.9.5; between members, TLS 1.2 stays enabled in addition to `protocol`.
    private func versions(
        _ keys: TLSKeys, _ side: TLSSide
    ) throws(ConfigurationError) -> Set<TLSSettings.Version> {
        guard let list = keys.enabledProtocols ?? keys.protocolName else {
            return [.tls12, .tls13]
        }
        let named = list.split(separator: ",").map { String($0).trimmed }
        var versions = Set(named.compactMap { TLSSettings.Version(rawValue: $0) })
        if keys.enabledProtocols == nil && side == .members { versions.insert(.tls12) }
        if versions.isEmpty {
            let key = keys.enabledProtocols == nil ? "protocol" : "enabledProtocols"
            throw configurationError(
                side, key, list, "names no version that is still safe; write TLSv1.3,TLSv1.2")
        }
        return versions
    }

    private func cipherSuites(
        _ keys: TLSKeys, _ side: TLSSide
    ) throws(ConfigurationError) -> [String] {
        guard let list = keys.cipherSuites else { return [] }
        let known = list.split(separator: ",").map { String($0).trimmed }
            .filter(TLSSettings.knownSuites.contains)
        if known.isEmpty {
            throw configurationError(
                side, "ciphersuites", list,
                "names no suite that Aviary has; leave the line out, or write "
                    + "some of \(TLSSettings.knownSuites.sorted().joined(separator: ","))")
        }
        return known
    }

    private func configurationError(
        _ side: TLSSide, _ key: String, _ value: String, _ reason: String
    ) -> ConfigurationError {
        ConfigurationError(
            file: file ?? "zoo.cfg", line: nil,
            reason: "\(side.prefix)\(key)=\(value.onOneLine) \(reason)")
    }
}
