package import AviaryWire

/// The console's view of the tree, limited to what a client with these identities could read.
extension ServerCore {
    package func nodeView(
        at path: Path, for identities: [Identity]
    ) throws(ZooKeeperError) -> NodeView {
        let id = try readable(path, for: identities)
        let stat = tree.stat(of: id)
        let owner = stat.ephemeralOwner
        return NodeView(
            data: tree.data(of: id), stat: stat,
            acl: database.access.masked(tree.examinedACL(of: id), for: identities),
            owner: owner == 0
                ? nil : connections.all.first { $0.session.rawValue == owner }?.remote,
            watchers: watches.watchers(of: path.bytes.raw).filter { connections[$0].exists }.map {
                connections[$0].session
            })
    }

    /// See `Reader.mayDiscover`.
    package func mayDiscover(_ path: Path, as identities: [Identity]) -> Bool {
        reader(with: identities).mayDiscover(path, in: tree)
    }

    /// A snapshot and the node's id in it, for listing its children without the lock.
    package func children(
        at path: Path, for identities: [Identity]
    ) throws(ZooKeeperError) -> (TreeSnapshot, NodeID) {
        (tree.snapshot, try readable(path, for: identities))
    }

    package func branch(at path: Path, for identities: [Identity]) throws(ZooKeeperError)
        -> TreeBranch
    {
        let id = try readable(path, for: identities)
        return TreeBranch(
            tree: tree.snapshot, root: id, path: path, reader: reader(with: identities))
    }

    private func readable(_ path: Path, for identities: [Identity]) throws(ZooKeeperError) -> NodeID
    {
        guard let id = tree.find(path) else { throw .noNode }
        try database.access.check(tree.examinedACL(of: id), .read, identities)
        return id
    }
}

/// One node, with its owner and watchers.
package struct NodeView: Sendable {
    package let data: [UInt8]?
    package let stat: Stat
    package let acl: [ACL]
    /// The address of an ephemeral node's owner, if it is connected to this server.
    package let owner: RemoteAddress?
    /// The sessions on this server that have a watch on the node's path.
    package let watchers: [SessionID]
}
