package import NIOCore

/// Settings of a `ClientSession`: the user's, and limits that only tests change.
package struct SessionSettings: Sendable {
    package var servers: ConnectString
    package var configuration: ClientConfiguration
    /// The maximum total size of the paths in one setWatches request. Source: ClientCnxn, ZooKeeper
    /// 3.9.5.
    package var rearmingPieceBytes = 128 << 10
    /// How long to wait for the reply to closeSession.
    package var closingLimit: TimeAmount = .seconds(5)

    package init(_ servers: ConnectString, _ configuration: ClientConfiguration) {
        self.servers = servers
        self.configuration = configuration
    }
}
