package import AviaryCore
package import AviaryStorage
import AviaryWire
package import Zab

/// A server's complete startup configuration.
///
/// Each component has its own settings: `core`, `quorum` and `links`. Defaults are ZooKeeper's.
/// Values parsed by `ZooCfg` are within the range of their `ConfigurationKey`.
package struct ServerConfiguration: Sendable, Hashable {
    // MARK: Files

    /// The `zoo.cfg`, which a reconfiguration rewrites; nil if there is none.
    package var file: String?
    package var origins = SettingOrigins()
    /// The directory whose `version-2/` holds the snapshots. It has no trailing slash, unless it is
    /// `/`.
    package var dataDir: String
    /// The directory whose `version-2/` holds the transaction log. Defaults to `dataDir`.
    package var dataLogDir: String
    /// The size limit of a transaction log file; 0 means no limit.
    package var txnLogSizeLimitKiB = 0
    package var preAllocSizeKiB = 65_536
    package var fsyncWarningThresholdMilliseconds = 1000
    package var snapshotTrustEmpty = false
    package var snapshotCompression = SnapshotCompression.none
    package var autopurgeSnapRetainCount = 3
    /// 0 disables purging.
    ///
    /// Deviation: ZooKeeper purges only if configured to, and then at this interval. Aviary purges
    /// after each snapshot.
    package var autopurgeIntervalMilliseconds: Int64 = 3_600_000
    package var retention = Retention()
    /// The keys that decide when a member without data may vote; see `bootstrapPolicy`.
    package var bootstrap = BootstrapPolicy.Settings()
    /// Whether to create a missing data directory.
    package var dataDirAutocreate = true
    package var requiresData = false
    package var acceptsUnresolvedFlags = false

    // MARK: Clients

    /// The plaintext client port, from 0 to 65535; -1 if clients connect only with TLS.
    ///
    /// Deviation: 0 lets the system choose a port; ZooKeeper treats it as "not set".
    package var clientPort: Int
    /// A host name or address; nil means all interfaces.
    package var clientPortAddress: String?
    /// Applies to every port.
    package var listensOnIPv4Only = false
    /// The path of a Unix socket for clients on this machine; nil for none.
    package var clientSocket: String?
    /// Values below 1 select the default of 8192.
    package var clientPortListenBacklog = -1
    /// The number of event loops that serve clients; 0 derives it from the usable processors.
    package var clientEventLoops = 0
    package var fourLetterWords = FourLetterWordWhitelist.unset

    // MARK: The ensemble

    /// The members, including this one; nil for a standalone server.
    package var ensemble: EnsembleConfiguration?
    /// A proposed membership that has been neither committed nor withdrawn.
    package var proposedEnsemble: EnsembleConfiguration?
    /// The members listed in the configuration files, if they differ from `ensemble`. In that case
    /// `ensemble` holds the stored membership, or is nil for a standalone server.
    package var listedEnsemble: EnsembleConfiguration?
    package var discardedMembership: String?
    /// Whether a single voter runs as a standalone server.
    package var standaloneEnabled = true
    /// The file that lists the members; nil if they are in `zoo.cfg`.
    package var dynamicConfigFile: String?
    /// The configured `peerType`. The member list takes precedence.
    package var peerType: PeerType?
    /// The number of attempts to bind the election port, a second apart; 0 retries forever.
    package var electionPortBindRetry = 3
    /// -1 selects `syncLimit` ticks.
    package var quorumCnxnTimeoutMilliseconds = -1
    /// The maximum size of the log sent to a lagging member, as a fraction of the snapshot size (at
    /// most 1). 0 means no limit, and a negative value never sends the log.
    package var snapshotSizeFactor = Self.defaultSnapshotSizeFactor

    // MARK: Component settings

    /// The core's settings. `server` is the number in `myid`; a standalone server puts 1 into its
    /// session ids, as in ZooKeeper.
    package var core = ServerSettings()
    package var quorum = QuorumSettings(
        server: ServerID(1), ensemble: EnsembleConfiguration(voters: [ServerID(1)]))
    package var links = PeerLinkSettings()
    package var security = SecurityConfiguration()
    package var encryption = EncryptionConfiguration()
    package var admin = AdminConfiguration()
    package var privileges = Privileges()
    /// The audit log's file; nil for the server's log.
    package var auditFile: String?
    /// Empty if the command line decides.
    package var minimumLogLevel = ""

    /// Uses ZooKeeper's defaults for all other settings.
    package init(dataDir: String, clientPort: Int, clientPortAddress: String? = nil) {
        self.dataDir = dataDir
        self.dataLogDir = dataDir
        self.clientPort = clientPort
        self.clientPortAddress = clientPortAddress
    }

    /// The configuration without a file: port 2181, on loopback only.
    package static let `default` = ServerConfiguration(
        dataDir: "./aviary-data", clientPort: 2181, clientPortAddress: "127.0.0.1")

    /// The shortest session timeout in ticks, unless one is set.
    static let minTicks = 2
    /// The longest session timeout in ticks, unless one is set.
    static let maxTicks = 20
    static let defaultSnapshotSizeFactor = 0.33
}

package enum PeerType: String, Sendable, Hashable {
    case participant
    case observer
}
