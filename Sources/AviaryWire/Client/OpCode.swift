/// The type of a request or transaction.
///
/// Source: org.apache.zookeeper.ZooDefs.OpCode, 3.9.5.
package enum OpCode: Int32, Sendable, CaseIterable {
    case notification = 0
    case create = 1
    case delete = 2
    case exists = 3
    case getData = 4
    case setData = 5
    case getACL = 6
    case setACL = 7
    case getChildren = 8
    case sync = 9
    case ping = 11
    case getChildren2 = 12
    case check = 13
    case multi = 14
    case create2 = 15
    case reconfig = 16
    case checkWatches = 17
    case removeWatches = 18
    case createContainer = 19
    case deleteContainer = 20
    case createTTL = 21
    case multiRead = 22
    case auth = 100
    case setWatches = 101
    case sasl = 102
    case getEphemerals = 103
    case getAllChildrenNumber = 104
    case setWatches2 = 105
    case addWatch = 106
    case whoAmI = 107
    // ClickHouse Keeper's extensions. They are requests only, and never the type of a transaction.
    case filteredList = 500
    case checkNotExists = 501
    case createIfNotExists = 502
    case removeRecursive = 503
    case checkStat = 504
    case tryRemove = 505
    case listWithStatAndData = 506
    case createSession = -10
    case closeSession = -11
    case error = -1
}

extension OpCode {
    /// The operation's category, which decides who may send it and how it is processed.
    package enum Kind: Sendable {
        /// A client request that is ordered with the transactions.
        case write
        /// A client request that is answered from the local tree.
        case read
        /// Like `write` and `read`, but only for a connection that was offered Keeper's extensions.
        case keeperWrite, keeperRead
        /// A client's authentication request.
        case authentication
        /// A request that only servers send to the leader.
        case ofServers
        /// Never a request by itself: part of a multi, a transaction or a server message.
        case part
    }

    package var kind: Kind {
        switch self {
        case .create, .create2, .createContainer, .createTTL, .delete, .setData, .setACL, .multi,
            .sync, .closeSession, .reconfig:
            .write
        case .exists, .getData, .getChildren, .getChildren2, .getACL, .ping, .setWatches,
            .setWatches2, .addWatch, .checkWatches, .removeWatches, .getEphemerals,
            .getAllChildrenNumber, .multiRead, .whoAmI:
            .read
        case .checkNotExists, .createIfNotExists, .removeRecursive, .checkStat, .tryRemove:
            .keeperWrite
        case .filteredList, .listWithStatAndData: .keeperRead
        case .auth, .sasl: .authentication
        case .createSession, .deleteContainer: .ofServers
        case .notification, .check, .error: .part
        }
    }

    /// Whether the request can change state, so that a lost reply leaves its outcome unknown.
    package var changesData: Bool {
        switch kind {
        case .write: self != .sync
        case .keeperWrite, .ofServers: true
        case .read, .keeperRead, .authentication, .part: false
        }
    }
}
