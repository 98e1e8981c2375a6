import AviaryWire

/// How many requests of each kind this server has answered for its own clients.
///
/// Source: FinalRequestProcessor.incrementOpCount, ZooKeeper 3.10.0, which leaves out writes that fail.
package struct OperationCounts: Sendable {
    package enum Kind: Int, Sendable, CaseIterable {
        case addWatch, check, checkWatches, closeSession, create, createSession, delete, exists
        case getACL, getAllChildrenNumber, getChildren, getData, getEphemerals, multi, multiRead
        case ping, reconfig, removeWatches, setACL, setData, setWatches, sync, whoAmI
    }

    private var counts = InlineArray<23, Int>(repeating: 0)

    package subscript(kind: Kind) -> Int { counts[kind.rawValue] }

    package var total: Int { Kind.allCases.reduce(0) { $0 + self[$1] } }

    @inline(__always)
    mutating func add(_ code: OpCode) {
        if let kind = Self.kind(of: code) { counts[kind.rawValue] &+= 1 }
    }

    /// Keeper's requests count as their nearest relatives.
    @inline(__always)
    private static func kind(of code: OpCode) -> Kind? {
        switch code {
        case .addWatch: .addWatch
        case .check, .checkNotExists, .checkStat: .check
        case .checkWatches: .checkWatches
        case .closeSession: .closeSession
        case .create, .create2, .createContainer, .createTTL, .createIfNotExists: .create
        case .createSession: .createSession
        case .delete, .deleteContainer, .removeRecursive, .tryRemove: .delete
        case .exists: .exists
        case .getACL: .getACL
        case .getAllChildrenNumber: .getAllChildrenNumber
        case .getChildren, .getChildren2, .filteredList, .listWithStatAndData: .getChildren
        case .getData: .getData
        case .getEphemerals: .getEphemerals
        case .multi: .multi
        case .multiRead: .multiRead
        case .ping: .ping
        case .reconfig: .reconfig
        case .removeWatches: .removeWatches
        case .setACL: .setACL
        case .setData: .setData
        case .setWatches, .setWatches2: .setWatches
        case .sync: .sync
        case .whoAmI: .whoAmI
        case .notification, .auth, .sasl, .error: nil
        }
    }
}
