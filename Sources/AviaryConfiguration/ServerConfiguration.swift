package import AviaryCore
package import AviaryStorage
import AviaryWire
package import Zab

/// Everything that a server is told before it starts.
///
/// What a part of the server goes by is in that part's own settings: `core`, `quorum` and `links`.
/// Defaults are ZooKeeper's. A value made by `ZooCfg` is within the ranges of its `ConfigurationKey`.
package struct ServerConfiguration: Sendable, Hashable {
    // MARK: Files

    /// The `zoo.cfg`, which a reconfiguration rewrites; nil: there is none.
    package var file: String?
    package var origins = SettingOrigins()
    /// Holds `version-2/` with the snapshots; without a slash at the end, unless it is `/`.
    package var dataDir: String
    /// Holds `version-2/` with the transaction log; `dataDir` unless it is set.
    package var dataLogDir: String
    /// 0: no limit.
    package var txnLogSizeLimitKiB = 0
    package var preAllocSizeKiB = 65_536
    package var fsyncWarningThresholdMilliseconds = 1000
    package var snapshotTrustEmpty = false
    package var snapshotCompression = SnapshotCompression.none
    package var autopurgeSnapRetainCount = 3
    /// 0: nothing is purged.
    ///
    /// Deviation: ZooKeeper purges nothing unless it is told to, and every so many hours.
    package var autopurgeIntervalMilliseconds: Int64 = 3_600_000
    /// Whether a member without data may vote.
    package var databaseAutocreate = true
    /// Whether a data directory that does not exist is made.
    package var dataDirAutocreate = true

    // MARK: Clients

    /// 0 to 65535; -1: clients connect with TLS only.
    ///
    /// Deviation: at 0 the system chooses a port; ZooKeeper takes 0 for "not set".
    package var clientPort: Int
    /// A host name or address; nil: all interfaces.
    package var clientPortAddress: String?
    /// The path of a Unix socket for clients on this machine; nil: there is none.
    package var clientSocket: String?
    /// Below 1: as many as the system likes.
    package var clientPortListenBacklog = -1
    package var fourLetterWords = FourLetterWordWhitelist.words([])

    // MARK: The ensemble

    /// The members, this one among them; nil: the server is standalone.
    package var ensemble: EnsembleConfiguration?
    /// Members that were proposed, and neither decided nor withdrawn.
    package var proposedEnsemble: EnsembleConfiguration?
    /// The members in the files, where `ensemble` has others: the stored ones, or none if it is standalone.
    package var listedEnsemble: EnsembleConfiguration?
    package var discardedMembership: String?
    /// Whether one voter alone is a standalone server.
    package var standaloneEnabled = true
    /// The file with the members; nil: they are in `zoo.cfg`.
    package var dynamicConfigFile: String?
    /// What the operator believes this server to be; the list of members decides.
    package var peerType: PeerType?
    /// How often the election port is tried before giving up, a second apart; 0: without end.
    package var electionPortBindRetry = 3
    /// -1: `syncLimit` ticks.
    package var quorumCnxnTimeoutMilliseconds = -1
    /// How large, against a snapshot, the logs may be that a lagging member is sent; 0: without
    /// limit; below 0: it is sent none. At most 1.
    package var snapshotSizeFactor = Self.defaultSnapshotSizeFactor

    // MARK: Settings of the parts

    /// Its `server` is the number in `myid`; a standalone server puts 1 into its session ids, as in
    /// ZooKeeper.
    package var core = ServerSettings()
    package var quorum = QuorumSettings(
        server: ServerID(1), ensemble: EnsembleConfiguration(voters: [ServerID(1)]))
    package var links = PeerLinkSettings()
    package var security = SecurityConfiguration()
    package var encryption = EncryptionConfiguration()
    package var admin = AdminConfiguration()
    /// Where the audit log goes; nil: to the server's log.
    package var auditFile: String?

    /// ZooKeeper's defaults for everything but what has none.
    package init(dataDir: String, clientPort: Int, clientPortAddress: String? = nil) {
        self.dataDir = dataDir
        self.dataLogDir = dataDir
        self.clientPort = clientPort
        self.clientPortAddress = clientPortAddress
    }

    /// What a server does that was given no file: port 2181, for this machine only.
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
