/// Which of ClickHouse Keeper's extensions a connection gets. See docs/clickhouse.md.
enum Dialect: Sendable {
    /// Until the first request other than authentication or a ping.
    case undecided
    /// None, until the client reads the feature flags.
    case zooKeeper
    /// Keeper's requests, for a client that read the flags after other requests. It may be
    /// ZooKeeper's client merely looking at them, so its multiRead stays as it was.
    case extended
    /// Keeper's requests and Keeper's multiRead, for a client that read the flags first.
    case keeper

    var hasExtensions: Bool { self == .extended || self == .keeper }
}
