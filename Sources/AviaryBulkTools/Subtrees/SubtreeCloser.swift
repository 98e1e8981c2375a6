package import AviaryClient
import AviaryCommandLine

/// Gives the nodes of a subtree that have the default ACL to their owner, while that owner keeps writing.
///
/// Each parent is closed before its children are listed. With `acl.inherit`, a child is therefore
/// either in that list or inherits the new ACL, and one pass is enough.
package struct SubtreeCloser {
    package struct Counts: Sendable {
        package var visited = 0
        package var closed = 0
        /// The nodes that have an ACL of their own, with an entry for `world`.
        package var published = 0
    }

    private let zk: ZooKeeper
    private let acl: [ACL]

    /// The nodes that are read again after a conflict.
    private static let batchSize = 2048

    package init(zk: ZooKeeper, acl: [ACL]) {
        self.zk = zk
        self.acl = acl
    }

    package func close(_ top: Path) async throws -> Counts {
        let progress = Progress()
        defer { progress.finish() }

        var total = Counts()
        var unvisited = [top]
        while !unvisited.isEmpty {
            let batch = Array(unvisited.suffix(Self.batchSize))
            unvisited.removeLast(batch.count)

            // After a concurrent setACL or a lost connection, the batch's ACLs are read again.
            unvisited += try await zk.retrying(conflicts: [.badVersion]) { () throws(ClientError) in
                try await children(of: try await close(batch, counting: &total))
            }
            total.visited += batch.count
            progress.show("\(total.visited) nodes checked, \(total.closed) closed")
        }
        return total
    }

    /// - Returns: the nodes that have children, after their ACLs are final.
    private func close(_ paths: [Path], counting counts: inout Counts) async throws(ClientError)
        -> [Path]
    {
        var parents: [Path] = []
        var open: [(path: Path, version: Int32)] = []
        var published = 0
        try await zk.forEachExisting(
            paths, request: { Request.getACL($0) },
            receive: { path, node in
                if node.acl.isOpenToAll { return open.append((path, node.stat.aversion)) }
                if !node.acl.worldPermissions.isEmpty { published += 1 }
                if node.stat.numChildren > 0 { parents.append(path) }
            })

        try await zk.forEachExisting(
            open, request: { Request.setACL($0.path, acl, version: $0.version) },
            receive: { node, stat in
                counts.closed += 1
                if stat.numChildren > 0 { parents.append(node.path) }
            })
        counts.published += published
        return parents
    }

    private func children(of parents: [Path]) async throws(ClientError) -> [Path] {
        var found: [Path] = []
        try await zk.forEachExisting(
            parents, request: { Request.getChildren($0) },
            receive: { parent, names in
                found += names.map { parent / $0 }
            })
        return found
    }
}
