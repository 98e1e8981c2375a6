/// Which of ClickHouse Keeper's extensions a connection gets. See docs/applications.md#clickhouse.
enum Dialect: Sendable {
    /// The initial state, left at the first request other than authentication or a ping.
    case undecided
    /// No extensions, until the client reads the feature flags.
    case zooKeeper
    /// Keeper's requests, for a client that read the feature flags after other requests. It may be
    /// a ZooKeeper client that is merely browsing that node, so multiRead keeps ZooKeeper's format.
    case extended
    /// Keeper's requests and Keeper's multiRead, for a client whose first request read the feature
    /// flags.
    case keeper

    var hasExtensions: Bool { self == .extended || self == .keeper }
}
