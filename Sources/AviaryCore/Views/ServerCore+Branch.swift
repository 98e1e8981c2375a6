package import AviaryWire

extension ServerCore {
    /// All that is needed to list what is below a node, without the lock.
    package struct Branch: Sendable {
        fileprivate let tree: TreeSnapshot
        fileprivate let root: NodeID
        fileprivate let path: Path
        fileprivate let reader: Reader

        /// The paths of all nodes below it, each before its parent.
        ///
        /// - Throws: `noAuth` if there is one with children that the reader may not list.
        /// - Returns: nil if there are more than `limit`.
        package func paths(limit: Int) throws(ZooKeeperError) -> [Path]? {
            var found: [(path: Path, id: NodeID)] = [(path, root)]
            var next = 0
            while next < found.count {
                let (path, id) = found[next]
                next += 1
                let children = tree.childNames(of: id)
                if children.isEmpty { continue }
                try reader.check(tree.acl(of: id))
                found += children.map { (path: path.child($0.name.bytes), id: $0.id) }
                if found.count > limit + 1 { return nil }
            }
            return found.dropFirst().reversed().map(\.path)
        }
    }

    package func branch(
        at path: Path, for identities: [Identity]
    ) throws(ZooKeeperError) -> Branch {
        let id = try readable(path, for: identities)
        return Branch(tree: tree.snapshot, root: id, path: path, reader: reader(with: identities))
    }
}
