package import AviaryConfiguration
import AviaryCore
import AviarySystem
import AviaryTLS
import Zab

/// The configuration and environment details that `conf`, `dirs` and `mntr` report.
package struct ConfigurationText: Sendable {
    package let configuration: ServerConfiguration
    private let sides: [(side: TLSSide, context: TLSContext)]
    /// The session secrets as they were read at the start.
    let secrets: SessionSecrets?

    private var tls: [TLSContext] { sides.map(\.context) }

    /// - Parameter tls: the TLS contexts for clients and members; nil where TLS is off.
    init(
        _ configuration: ServerConfiguration, _ tls: [TLSContext?] = [],
        _ secrets: SessionSecrets? = nil
    ) {
        self.configuration = configuration
        self.secrets = secrets
        sides = zip([TLSSide.clients, .members], tls).compactMap { side, context in
            context.map { (side, $0) }
        }
    }

    /// Days until the first of this server's certificates expires; nil if it has none.
    var certificateDaysLeft: Int? { tls.compactMap(\.daysLeft).min() }
    var overdueClientDaysLeft: Int? { tls.compactMap(\.clientExpiries.overdue?.daysLeft).min() }
    var agedClientDaysLeft: Int? { tls.compactMap(\.clientExpiries.aged?.daysLeft).min() }

    /// `ensembleAuthName`, or else the name that `aviary init` gave the ensemble's CAs.
    package var ensembleName: String? {
        if let name = configuration.security.ensembleAuthName?.split(separator: ",").first {
            return String(name)
        }
        return tls.lazy.compactMap { context -> String? in
            guard let issuer = context.certificate?.issuer,
                let name = issuer.split(separator: ",O=").last,
                ["clients", "members"].contains(where: { issuer.hasPrefix("CN=\(name) \($0) CA") })
            else { return nil }
            return String(name)
        }.first
    }

    var revocationByteCount: Int { tls.map(\.revocationByteCount).reduce(0, +) }

    var missingRevocationCount: Int { tls.map(\.missingRevocationCount).reduce(0, +) }

    var hasFailedReload: Bool { tls.contains(where: \.hasFailedReload) }

    /// The answer to `conf`.
    ///
    /// - Parameters:
    ///   - port: the bound client port.
    ///   - ensemble: the members; nil if the server is standalone.
    func text(port: Int, _ ensemble: EnsembleConfiguration?, _ live: LiveSettings) -> String {
        let data = configuration.snapshotDirectory
        let log = configuration.logDirectory
        return """
            clientPort=\(port)
            secureClientPort=\(configuration.encryption.secureClientPort)
            dataDir=\(data)
            dataDirSize=\(Files.size(ofDirectory: data))
            dataLogDir=\(log)
            dataLogSize=\(Files.size(ofDirectory: log))
            tickTime=\(configuration.core.tickTimeMilliseconds)
            maxClientCnxns=\(configuration.core.maxClientCnxns)
            minSessionTimeout=\(configuration.core.minimumSessionTimeoutMilliseconds)
            maxSessionTimeout=\(configuration.core.maximumSessionTimeoutMilliseconds)
            clientPortListenBacklog=\(configuration.clientPortListenBacklog)
            serverId=\(configuration.ensemble == nil ? "0" : "\(configuration.core.server)")

            """ + sides.map { $0.context.loaded.text(prefix: $0.side.prefix) }.joined()
                + isolation(live) + (ensemble.map(text) ?? "")
    }

    /// The lines of `conf` about the keys that keep applications apart. `enforceQuota` is there even if
    /// false, because the doctor must tell that from a server that does not show it.
    private func isolation(_ live: LiveSettings) -> String {
        let inherited = live.aclInheritance.text
        let schemes = configuration.security.requiredSchemes.map { "\($0)" }.joined(separator: ",")
        let words = configuration.answeredWords.text
        let lines = [
            "enforceQuota=\(live.enforceQuota)\n",
            "hasSuperuser=\(configuration.security.hasSuperuser)\n",
            // Scripts take an answer that contains "whitelist" for a refusal.
            words.isEmpty ? "" : "allowedWords=\(words)\n",
            configuration.core.skipACL ? "skipACL=yes\n" : "",
            schemes.isEmpty ? "" : "enforce.auth.schemes=\(schemes)\n",
            inherited.isEmpty ? "" : "acl.inherit=\(inherited)\n", secrets?.text ?? "",
            EnsembleSettings.Report.heading(zxid: live.zxid), live.origins,
        ]
        return lines.joined()
    }

    /// The ensemble's part of `conf`, without a final newline.
    ///
    /// Source: QuorumZooKeeperServer.dumpConf, ZooKeeper 3.9.5.
    private func text(of ensemble: EnsembleConfiguration) -> String {
        let own = ensemble.member(configuration.core.server)
        let addresses = own?.addresses ?? []
        return """
            initLimit=\(configuration.quorum.initLimit)
            syncLimit=\(configuration.quorum.syncLimit)
            electionAlg=3
            electionPort=\(Self.text(of: addresses.map(\.electionPort)))
            quorumPort=\(Self.text(of: addresses.map(\.quorumPort)))
            peerType=\(own?.isObserver == true ? 1 : 0)
            membership:\u{20}
            \(ensemble.text)
            """
    }

    /// Joins the distinct ports in ascending order.
    private static func text(of ports: [Int]) -> String {
        Set(ports).sorted().map(String.init).joined(separator: "|")
    }

    /// The answer to `dirs`.
    var directories: String {
        let (data, log) = directorySizes
        return "datadir_size: \(data)\nlogdir_size: \(log)\n"
    }

    /// The sizes of the data and log directories, in bytes.
    package var directorySizes: (data: Int, log: Int) {
        (
            Files.size(ofDirectory: configuration.snapshotDirectory),
            Files.size(ofDirectory: configuration.logDirectory)
        )
    }

    /// The answer to `envi`: Apache's keys, without the JVM-specific ones.
    func environment(version: String) -> String {
        let values = environmentValues(version: version)
        return "Environment:\n" + values.map { "\($0.0)=\($0.1)\n" }.joined()
    }

    package func environmentValues(version: String) -> [(String, String)] {
        let machine = Environment.machine
        return [
            ("zookeeper.version", version),
            ("host.name", machine.host),
            // Some tools expect this key.
            ("java.version", "none, this is Swift"),
            ("os.name", machine.system),
            ("os.arch", machine.architecture),
            ("os.version", machine.release),
            ("user.name", Environment["USER"] ?? ""),
            ("user.home", Environment["HOME"] ?? ""),
            ("user.dir", Environment["PWD"] ?? ""),
        ] + memory
    }

    /// Apache's JVM heap keys: `free` is resident but unused memory, `max` is the memory limit, and
    /// `total` is all resident memory. ZooKeeper 3.10 has renamed them from `os.` to `jvm.`.
    private var memory: [(String, String)] {
        guard let (idle, used) = Memory.idle else { return [] }
        let sizes = [
            ("free", idle), ("max", configuration.core.effectiveMemoryLimit),
            ("total", idle + used),
        ]
        return ["os", "jvm"].flatMap { prefix in
            sizes.map { ("\(prefix).memory.\($0)", "\($1 >> 20)MB") }
        }
    }
}
