package import AviaryClient
import AviaryCommandLine

/// Gives the nodes of a subtree to their owner by replacing their ACLs, while clients keep writing.
///
/// Each parent is closed before its children are listed. With `acl.inherit`, a child is therefore
/// either in that list or inherits the new ACL, and one pass is enough.
package struct SubtreeCloser {
    package struct Counts: Sendable {
        package var visited = 0
        package var closed = 0
        /// The nodes that keep the default ACL.
        package var open = 0
        /// The nodes that have an ACL of their own, with an entry for `world`.
        package var published = 0
    }

    private let zk: ZooKeeper
    private let replacement: ([ACL]) -> [ACL]

    /// The nodes that are read again after a conflict.
    private static let batchSize = 2048

    /// - Parameter replacement: the ACL that a node with this ACL should have.
    package init(zk: ZooKeeper, replacement: @escaping ([ACL]) -> [ACL]) {
        self.zk = zk
        self.replacement = replacement
    }

    /// Like `close`, for a replacement that depends on the top node's ACL. That node changes only
    /// after those below it, so an interrupted run can be repeated.
    package func handOver(_ top: Path) async throws -> Counts {
        let below = try await close(
            subtrees: zk.retrying { () throws(ClientError) in try await children(of: [top]) })

        // Children that were created meanwhile have inherited the old ACL.
        var counts = try await close(top)
        counts.closed += below.closed
        return counts
    }

    package func close(_ top: Path) async throws -> Counts { try await close(subtrees: [top]) }

    private func close(subtrees tops: [Path]) async throws -> Counts {
        let progress = Progress()
        defer { progress.finish() }

        var total = Counts()
        var unvisited = tops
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
        var changes: [(path: Path, acl: [ACL], version: Int32)] = []
        var (open, published) = (0, 0)
        try await zk.forEachExisting(
            paths, request: { Request.getACL($0) },
            receive: { path, node in
                let acl = replacement(node.acl)
                if acl.isOpenToAll {
                    open += 1
                } else if !acl.worldPermissions.isEmpty {
                    published += 1
                }

                if acl != node.acl { return changes.append((path, acl, node.stat.aversion)) }
                if node.stat.numChildren > 0 { parents.append(path) }
            })

        try await zk.forEachExisting(
            changes, request: { Request.setACL($0.path, $0.acl, version: $0.version) },
            receive: { node, stat in
                counts.closed += 1
                if stat.numChildren > 0 { parents.append(node.path) }
            })
        counts.open += open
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
