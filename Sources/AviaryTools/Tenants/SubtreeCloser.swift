import AviaryClient
import AviaryCommandLine

/// Gives the nodes of a subtree that have the default ACL to their owner, while that owner keeps writing.
///
/// Each parent is closed before its children are listed. With `acl.inherit`, a child is therefore
/// either in that list or inherits the new ACL, and one pass is enough.
struct SubtreeCloser {
    struct Counts: Sendable {
        var visited = 0
        var closed = 0
        /// The nodes that have an ACL of their own, with an entry for `world`.
        var published = 0
    }

    let zk: ZooKeeper
    let acl: [ACL]

    /// The requests in flight. They hide the network's latency, and delay other clients' writes little.
    private static let batchSize = 256

    func close(_ top: Path) async throws -> Counts {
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
        var writes: [(Path, Pending<Stat>)] = []
        var published = 0
        for (path, read) in paths.map({ ($0, zk.submit(.getACL($0))) }) {
            guard let node = try await read.valueUnlessMissing else { continue }
            if node.acl.isOpenToAll {
                writes.append((path, zk.submit(.setACL(path, acl, version: node.stat.aversion))))
                continue
            }
            if !node.acl.worldPermissions.isEmpty { published += 1 }
            if node.stat.numChildren > 0 { parents.append(path) }
        }

        for (path, write) in writes {
            guard let stat = try await write.valueUnlessMissing else { continue }
            counts.closed += 1
            if stat.numChildren > 0 { parents.append(path) }
        }
        counts.published += published
        return parents
    }

    private func children(of parents: [Path]) async throws(ClientError) -> [Path] {
        var found: [Path] = []
        for (parent, list) in parents.map({ ($0, zk.submit(.getChildren($0))) }) {
            found += (try await list.valueUnlessMissing ?? []).map { parent / $0 }
        }
        return found
    }
}
