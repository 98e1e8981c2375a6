package import AviaryClient
import AviaryText

/// The lines of the shell's `export`: parents first, without ephemeral nodes.
package struct SubtreeExport {
    package private(set) var bytes: [UInt8] = []
    package private(set) var nodeCount = 0
    /// The number of ACLs that lack a password hash.
    package private(set) var maskedCount = 0

    package init(of top: Path, _ zk: ZooKeeper) async throws(ClientError) {
        // The system nodes under /zookeeper cannot be imported.
        let paths = try await TreeWalk.paths(zk, top).filter {
            top != .root || !$0.isWithin("/zookeeper")
        }

        var nodes: [(path: Path, acl: [ACL], byteCount: Int)] = []
        try await zk.forEachExisting(
            paths, request: { Request.getACL($0) },
            receive: { path, node in
                nodes.append((path, node.acl, Int(node.stat.dataLength)))
            })

        try await zk.forEachExisting(
            nodes, byteCount: { $0.byteCount }, request: { Request.getData($0.path) },
            receive: { known, node in
                if node.stat.isEphemeral { return }
                bytes += ExportLine(
                    known.path, below: top, owner: NodeOwner(rawValue: node.stat.ephemeralOwner),
                    data: node.isNull ? nil : node.data, acl: known.acl,
                    createdChildren: node.stat.createdChildren
                ).json()
                nodeCount += 1
                if known.acl.contains(where: \.isMasked) { maskedCount += 1 }
            })
    }
}
