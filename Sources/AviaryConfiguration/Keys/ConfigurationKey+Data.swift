import AviaryCore
import AviaryStorage
import Zab

/// Data directories, and limits on the tree.
extension ConfigurationKey {
    @KeyList static var files: [ConfigurationKey] {
        ConfigurationKey(
            "dataDir", .directory(\.dataDir),
            "The directory of the snapshots (in `version-2/`) and of `myid`.", default: "required",
            example: "/var/lib/aviary")
        ConfigurationKey(
            "dataLogDir", .directory(\.dataLogDir),
            "The directory of the transaction log; a disk of its own makes writes faster.",
            default: "`dataDir`", example: "/var/lib/aviary-log")
        ConfigurationKey(
            "snapCount", .raisedNumber(\.core.snapCount, atLeast: 2, of: "transactions"),
            "The approximate number of transactions between snapshots. The tree's node count applies if it is higher."
        )
        ConfigurationKey(
            "snapSizeLimitInKb", .limit(\.core.snapSizeLimitBytes, unit: 1024, of: "KiB"),
            "About how large the log grows between two snapshots; 0: no limit.")
        ConfigurationKey(
            "memoryLimit", .memoryLimit,
            "The memory that the server budgets for, at least 32 MiB; 0: the lowest of its cgroup's limit, ulimit -d and the machine's memory.",
            example: "1073741824", note: "Aviary's own key.")
        ConfigurationKey(
            "refuseGrowthWhenFull", .boolean(\.core.refusesGrowthWhenFull),
            "Whether writes that enlarge the tree are refused when a voter nears its memory limit.",
            note: "Aviary's own key.")
        ConfigurationKey(
            "txnLogSizeLimitInKb", .limit(\.txnLogSizeLimitKiB, of: "KiB"),
            "The size at which a new log file begins; 0: no limit.",
            example: "1048576")
        ConfigurationKey(
            "preAllocSize", .number(\.preAllocSizeKiB, of: "KiB"),
            "How much space is preallocated for a log file at a time.")
        ConfigurationKey(
            "fsync.warningthresholdms",
            .number(\.fsyncWarningThresholdMilliseconds, of: "milliseconds"),
            "An fsync that takes longer than this causes a warning.")
        ConfigurationKey(
            "snapshot.compression.method", .snapshotCompression,
            "How snapshots are compressed: `gz`, `snappy`, or not at all.")
        ConfigurationKey(
            "snapshot.trust.empty", .boolean(\.snapshotTrustEmpty),
            "Whether a server starts from a log without a snapshot.")
        ConfigurationKey(
            "autopurge.snapRetainCount",
            .raisedNumber(\.autopurgeSnapRetainCount, atLeast: 3, of: "snapshots"),
            "How many snapshots a purge keeps, with the logs that belong to them.")
        ConfigurationKey(
            "autopurge.purgeInterval", .interval(\.autopurgeIntervalMilliseconds),
            "The time between two purges of old snapshots and logs; 0: never.",
            note: "Purges after each snapshot, unless it is 0. Apache's default is 0.")
        ConfigurationKey(
            "autopurge.retainTime", .interval(\.retention.milliseconds),
            "How far back a purge [keeps history](backup.md#keep-more-history), while the disk has room; 0: off.",
            example: "24h", note: "Aviary's own key.")
        ConfigurationKey(
            "autopurge.retainBytes", .number(\.retention.bytes, in: 0...Int.max, of: "bytes"),
            "A purge keeps older snapshots and logs up to this total size; 0: off.",
            example: "10000000000", note: "Aviary's own key.")
        ConfigurationKey(
            "datadir.autocreate", .boolean(\.dataDirAutocreate),
            "Whether a missing data directory is created.")
        ConfigurationKey(
            "requireData", .boolean(\.requiresData),
            "Whether a standalone server refuses to start without a snapshot or a log.",
            note: "Aviary's own key.")
        ConfigurationKey(
            "db.autocreate", .boolean(\.bootstrap.databaseAutocreate),
            "Whether a member without data may vote.",
            note: "It always votes at once if `dataLogDir` contains a file `initialize`.")
        ConfigurationKey(
            "forceSync",
            .none("Aviary acknowledges nothing before it is on the disk", unless: "yes"),
            "Whether transactions are fsynced before they are acknowledged.",
            default: "yes")
        ConfigurationKey(
            "syncEnabled", .none("observers always keep a log and snapshots", unless: "true"),
            "Whether an observer writes a log and snapshots.", default: "true")
        ConfigurationKey(
            "digest.enabled", .none("the digest of the tree is always kept", unless: "true"),
            "Whether members compare a digest of their trees.", default: "true")
        ConfigurationKey(
            "serializeLastProcessedZxid.enabled",
            .none("snapshots always hold it", unless: "true"),
            "Whether a snapshot holds the last zxid that it contains.", default: "true")
        ConfigurationKey(
            "closeSessionTxn.enabled",
            .none("the end of a session always lists its nodes", unless: "true"),
            "Whether the log lists the ephemeral nodes of a closed session.", default: "true")
    }

    @KeyList static var nodes: [ConfigurationKey] {
        ConfigurationKey(
            "jute.maxbuffer",
            .number(\.core.maximumFrameLength, in: Setting.positive, of: "bytes"),
            "The maximum size of a request, and so roughly of a node's data. Clients have the same setting."
        )
        ConfigurationKey(
            "extendedTypesEnabled", .boolean(\.core.extendedTypes),
            "Whether TTL nodes can be created. Server ids are then limited to 254.")
        ConfigurationKey(
            "enforceQuota", .boolean(\.core.enforceQuota),
            "Whether a write above a hard quota is refused, not only logged.")
        ConfigurationKey(
            "znode.container.checkIntervalMs",
            .number(
                \.core.containerCheckIntervalMilliseconds, in: Setting.positive, of: "milliseconds"),
            "How often to check for empty containers and expired TTL nodes.")
        ConfigurationKey(
            "znode.container.maxPerMinute",
            .number(\.core.maximumContainersPerMinute, in: Setting.positive, of: "nodes"),
            "The maximum number of containers and TTL nodes deleted per minute.")
        ConfigurationKey(
            "znode.container.maxNeverUsedIntervalMs",
            .number(\.core.containerNeverUsedMilliseconds, of: "milliseconds"),
            "After how long a container that never had a child is deleted; 0: never.",
            example: "300000", note: "The default of ZooKeeper 3.10 is 300000.")
        ConfigurationKey(
            "emulate353TTLNodes", .none("nodes with a time to live have one format here"),
            "Whether TTL nodes have the format of ZooKeeper 3.5.3.",
            default: "false")
        ConfigurationKey(
            "jute.maxbuffer.extrasize", .none("records of the log have a limit of their own"),
            "How much longer than `jute.maxbuffer` a record of the log may be.")
    }
}
