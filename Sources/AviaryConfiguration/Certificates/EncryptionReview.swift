import AviaryCore
package import AviaryTLS
import AviaryWire
import Logging
import Zab

/// The findings of `aviary certificates check` for a configuration.
package struct EncryptionReview: Sendable {
    package struct Finding: Sendable, Hashable {
        package let side: TLSSide
        package let finding: TLSFinding

        package var weight: TLSFinding.Weight { finding.weight }
        package var text: String { finding.text }
    }

    package private(set) var findings: [Finding] = []
    /// The problems that would keep out members or clients whom Apache's server may admit.
    package private(set) var obstacles: [Finding] = []
    private let configuration: ServerConfiguration
    /// The keys that the file or the environment sets.
    private let keys: Set<String>

    /// Reads the files that the configuration names.
    ///
    /// - Parameter keys: the keys that are set.
    package init(_ configuration: ServerConfiguration, keys: Set<String> = []) {
        self.configuration = configuration
        self.keys = keys
        let clients = review(.clients)
        if configuration.ensemble != nil { _ = review(.members, clients: clients) }
        if configuration.admin.servesMetricsWithTLS { _ = review(.metrics) }
        addPorts()
        addMemberLines()
        addIdentities()
    }

    package var problems: [String] { findings.filter { $0.weight == .wrong }.map(\.text) }

    private mutating func add(_ side: TLSSide, _ weight: TLSFinding.Weight, _ text: String) {
        findings.append(Finding(side: side, finding: TLSFinding(weight, text)))
    }

    // MARK: Files

    /// - Returns: nil if this side does not use TLS, or its files cannot be loaded.
    private mutating func review(_ side: TLSSide, clients: TLSContext? = nil) -> TLSContext? {
        let encryption = configuration.encryption
        let isUsed = side == .clients ? encryption.isUsedByClients : encryption.isUsedByMembers
        guard isUsed || side == .metrics else {
            addMissingUse(side)
            return nil
        }
        let context: TLSContext
        do throws(LaunchError) {
            let roles: Set<TLSRole> = side == .members ? [.server, .client] : [.server]
            let silent = Logger(label: "aviary") { _ in SwiftLogNoOpLogHandler() }
            context = try TLSContext(configuration, side, as: roles, silent)
        } catch {
            add(side, .wrong, error.message)
            return nil
        }
        let versions = context.settings.versions.sorted(by: >).map {
            $0.rawValue.replacing("TLSv", with: "")
        }
        let place =
            switch side {
            case .clients: "on \(securePort)"
            case .members: encryption.sslQuorum ? "between members" : "from members that ask"
            case .metrics: "on \(configuration.admin.metricsSecurePort)"
            }
        add(side, .right, "TLS \(versions.joined(separator: " and ")) \(place)")
        if let own = context.certificate, let file = context.settings.keyStore {
            let hosts = own.hosts.hostList
            add(side, .right, "\(file.path): \(own.name), for \(hosts); expires \(own.lastDay)")
        }
        if side == .members, let file = context.settings.clientKeyStore {
            add(side, .right, "\(file.path) is presented to the members that this one connects to")
        }
        if let file = context.settings.serverTrustStore {
            add(side, .right, "\(file.path) verifies those who connect to this server")
        }
        let checks = CertificateChecks(configuration, side, clients: clients)
        let all = checks.findings(of: context) + context.remarks
        if side == .members ? encryption.sslQuorum : context.settings.clientCertificate == .need {
            obstacles += checks.obstacles(in: context).map { Finding(side: side, finding: $0) }
        }
        findings += all.map { Finding(side: side, finding: $0) }
        if side != .metrics { addVersions(side, context.settings.versions) }
        return context
    }

    private var securePort: String {
        let encryption = configuration.encryption
        return encryption.secureClientPort >= 0
            ? "\(encryption.secureClientPort)" : "\(configuration.clientPort)"
    }

    /// Reports a side that does not use TLS. This is an error if a key store is configured for it.
    private mutating func addMissingUse(_ side: TLSSide) {
        let key = "\(side.prefix)keyStore.location"
        let use = side == .clients ? "secureClientPort=2281" : "sslQuorum=true"
        if configuration.encryption[side].keyStore.location != nil, configuration.adminKeys != side
        {
            add(side, .wrong, "\(key) is set, and nothing uses it: TLS needs \(use) too")
        } else {
            let way =
                "aviary init --for FILE makes certificates, and shows how to move to TLS without downtime"
            add(side, .note, "not encrypted; \(way)")
        }
    }

    // MARK: Keys

    private mutating func addVersions(_ side: TLSSide, _ versions: Set<TLSSettings.Version>) {
        let prefix = side.prefix
        let way = "\(prefix)enabledProtocols=TLSv1.3,TLSv1.2 lets all in"
        let others = side == .clients ? "clients" : "members"
        if versions == [.tls13] {
            add(side, .note, "\(others) of ZooKeeper 3.8 speak TLS 1.2 only; \(way)")
        } else if versions == [.tls12], side == .clients {
            add(side, .note, "Java clients of ZooKeeper 3.9.2 to 3.9.5 speak TLS 1.3 only; \(way)")
        } else if side == .clients, configuration.encryption.clients.enabledProtocols == nil {
            add(
                side, .apache,
                "Apache 3.9.5 would speak TLS 1.3 only with clients, and 3.8 only 1.2; \(way)")
        }
    }

    private mutating func addPorts() {
        let encryption = configuration.encryption
        guard encryption.isUsedByClients else { return }
        let address = configuration.clientPortAddress ?? "::"
        let isLocal = HostText.isLoopback(canonical: HostText.canonical(address))
        if configuration.clientPort < 0 {
            if encryption.clients.clientAuth.lowercased() == "need" {
                add(
                    .clients, .note,
                    "health checks need a certificate too; for checks without one set clientPort=2181 and "
                        + "clientPortAddress=127.0.0.1")
            }
        } else if isLocal {
            add(.clients, .right, "without TLS on \(address):\(configuration.clientPort) only")
        } else {
            add(
                .clients, .note,
                "clientPort \(configuration.clientPort) accepts clients without TLS on all addresses; "
                    + "clientPortAddress=127.0.0.1 prevents that")
        }
        if encryption.secureClientPort >= 0, !keys.contains("serverCnxnFactory") {
            add(
                .clients, .apache,
                "Apache before 3.10 would not start with secureClientPort alone; it needs serverCnxnFactory="
                    + "org.apache.zookeeper.server.NettyServerCnxnFactory")
        }
    }

    private mutating func addMemberLines() {
        let encryption = configuration.encryption
        guard encryption.isUsedByClients, !encryption.clientPortUnification,
            let members = configuration.ensemble?.members,
            members.contains(where: { $0.clientAddress != nil })
        else { return }
        add(
            .clients, .note,
            "Curator with TLS connects to the client ports in the member lines, where "
                + "client.portUnification=false refuses TLS; remove that key, or take the ports out "
                + "of the lines and then set clientPort")
    }

    private mutating func addIdentities() {
        let security = configuration.security
        if let name = security.x509SuperUser, let usual = X509Policy.usualForm(of: ByteString(name))
        {
            add(
                .clients, .wrong,
                "X509AuthenticationProvider.superUser=\(name) matches nobody: names are compared as "
                    + "text; write \(usual)")
        }
        if security.hasSASL {
            add(
                .clients, .note,
                "SASL users are set; Java clients from 3.9.4 on need -Dzookeeper.fips-mode=false for DIGEST-MD5"
            )
        }
    }
}
