package import AviaryWire

/// Everything that an operator can set about a server's behaviour, validated before it gets here.
/// Names and defaults are ZooKeeper's.
package struct ServerSettings: Hashable, Sendable {
    package var server = ServerID(1)
    package var tickTimeMilliseconds: Int64 = 3000
    package var minimumSessionTimeoutMilliseconds: Int32 = 6000
    package var maximumSessionTimeoutMilliseconds: Int32 = 60000
    /// `jute.maxbuffer`: the longest frame that is read, in bytes.
    package var maximumFrameLength = 0xf_ffff
    /// The frame limit for setWatches, which a client sends after reconnecting and which writes
    /// nothing.
    package var maximumSetWatchesBytes = 32 << 20
    /// Maximum connections per address; 0 means no limit.
    package var maxClientCnxns = 60
    /// Maximum connections in total; 0 means no limit.
    package var maxCnxns = 0
    /// How long a connection may take to ask for a session (`nio.sessionlessCnxnTimeout`).
    package var sessionlessTimeoutMilliseconds: Int64 = 10_000
    /// A snapshot is taken after a random number of transactions between `snapCount / 2` and
    /// `snapCount`.
    package var snapCount = 100_000
    /// Maximum bytes of log between snapshots (`snapSizeLimitInKb`); 0 means no limit.
    package var snapSizeLimitBytes = 4 << 30
    /// Above this many outstanding requests, connections with a pending request are not read.
    package var globalOutstandingLimit = 1000
    /// At this many outstanding requests, no connection is read (`request_throttle_max_requests`);
    /// 0 means no limit.
    package var requestThrottleMaxRequests = 0
    /// A request that was throttled for longer than this is rejected (`throttled_op_wait_time`); 0
    /// means no limit.
    package var throttledOpWaitMilliseconds: Int64 = 0
    /// Writes above this size count as large (`largeRequestThreshold`); 0 disables the check.
    package var largeRequestThresholdBytes = 0
    /// Maximum bytes of large writes in flight (`largeRequestMaxBytes`); a write that would exceed
    /// it closes its connection.
    package var largeRequestMaximumBytes = 104_857_600
    /// Whether changes are reported for the audit log (`audit.enable`).
    package var audits = false
    package var connectionThrottle = ConnectionThrottleSettings()
    /// A request that takes this long is recorded as slow; 0 records none.
    package var slowRequestThresholdMilliseconds: Int64 = 500
    /// The tenants at the start, sorted by name; at most `Tenant.maximumCount`.
    package var tenants: [Tenant] = []
    /// Maximum number and total size of one connection's identities.
    package var maximumIdentities = 100
    package var maximumIdentityBytes = 1 << 20
    /// Maximum bytes of one connection's pending requests and their expected replies; above it,
    /// the connection is not read.
    package var maximumWaitingBytes = 8 << 20
    /// The same for the expected replies of all connections, which one commit may have to produce.
    package var maximumParkedReplyBytes = 128 << 20
    /// `memoryLimit`, from which the `MemoryBudget` is derived; 0 if the driver supplies the limit.
    package var memoryLimitBytes = 0
    /// `refuseGrowthWhenFull`.
    package var refusesGrowthWhenFull = true
    /// The upper bound on the memory that the `MemoryBudget` allots to connection buffers.
    package var maximumBufferBytes = 512 << 20
    /// Maximum bytes of this server's writes in flight. Above this limit, the server stops reading
    /// from connections with pending requests; at twice the limit, it delays every large request.
    /// This bounds the backlog on links between members, and the work of a commit.
    package var writeWindowBytes = 2 << 20
    /// The write window that a leader enforces for each learner, because Apache servers and earlier
    /// releases do not enforce `writeWindowBytes` themselves.
    package var learnerWindowBytes = 4 << 20
    /// The size at which this server ends its run of proposals or forwarded requests. A run is freed
    /// as a whole, so it must be small beside the history. The size is just below a power of two, to
    /// which buffers round their capacity.
    package var maximumRunBytes = 60 << 10
    /// Maximum reply bytes that one socket read may produce, since small requests can have large
    /// replies. Further requests wait until those replies are sent.
    package var maximumReplyBatchBytes = 256 << 10
    /// Maximum work that one socket read may cause before other connections get a turn, in units of
    /// about 100 ns.
    package var maximumTurnWork = 5000
    /// The maximum reply size of a single listWithStatAndData. A multiRead reply of this size is
    /// allowed regardless of the tree's size and the free memory.
    package var maximumListingBytes = 32 << 20
    /// The maximum reply size of a multiRead; see `Database.multiReadLimitBytes`.
    package var maximumMultiReadBytes = 512 << 20
    /// `multiRead.maxOps` and `multiRead.maxResponseBytes`; no limit below 1. They do not apply to
    /// Keeper's dialect, whose clients read thousands of nodes at once.
    package var maximumMultiReadOperations = 0
    package var maximumMultiReadDataBytes = 0
    /// The size at which an outbox is moved to its connection's queue, where it counts against the
    /// memory budget. It is just below a power of two, because buffers round their capacity up to a
    /// power of two.
    package var outboxPieceBytes = 60 << 10
    /// How long a client may leave its replies unread, or a large frame unfinished, before it is
    /// disconnected. This applies only if others need its buffers, or its connection is closing anyway.
    package var stallMilliseconds: Int64 = 5000
    /// Maximum entries in one ACL; a longer one is invalid.
    package var maximumACLEntries = 1024
    /// Maximum size of a transaction in the log, including header and digest. A request that would
    /// exceed it is rejected, since Apache reads no more than twice `jute.maxbuffer`.
    package var maximumTransactionBytes = 2 * 0xf_ffff
    /// How often containers and TTL nodes are scanned (`znode.container.checkIntervalMs`).
    package var containerCheckIntervalMilliseconds: Int64 = 60_000
    /// The maximum number of container and TTL nodes deleted per minute
    /// (`znode.container.maxPerMinute`).
    package var maximumContainersPerMinute = 10_000
    /// The age at which a container that never had a child is deleted
    /// (`znode.container.maxNeverUsedIntervalMs`); 0 means never.
    package var containerNeverUsedMilliseconds: Int64 = 0
    package var extendedTypes = false
    /// This and `aclInheritance` are the values at the start; see `LiveSettings`.
    package var enforceQuota = false
    package var skipACL = false
    package var aclInheritance = ACLInheritance()
    /// A client without an identity in one of these schemes may only authenticate; empty means no
    /// requirement (`enforce.auth.schemes`).
    package var requiredSchemes: [ByteString] = []
    /// `reconfigEnabled`. A standalone server rejects a reconfig either way, but with different
    /// errors.
    package var reconfigEnabled = false
    /// `multiAddress.enabled`.
    package var allowsSeveralAddresses = false
    /// The fewest voters that a reconfig may leave: 2, or 1 with `standaloneEnabled=false`.
    package var minimumVoters = 2
    /// `localSessionsEnabled`: a session is local to its server unless it is upgraded.
    package var localSessions = false
    /// `localSessionsUpgradingEnabled`: a local session becomes global when it creates an ephemeral
    /// node.
    package var localSessionsUpgrading = false
    /// `readonlymode.enabled`: a voter without a leader serves clients that only read.
    package var readOnlyMode = false
    /// `leaderServes`: whether clients may connect to this server while it leads.
    package var leaderServes = true
    /// `keeperExtensions`: whether this server supports ClickHouse Keeper's requests.
    package var keeperExtensions = true

    package init() {}
}
