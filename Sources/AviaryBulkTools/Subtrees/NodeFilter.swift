package import AviaryClient
import AviarySystem

/// The criteria of the shell's `find`.
package struct NodeFilter {
    package var pattern: String?
    package var data: [UInt8]?
    package var isEphemeral = false
    package var owner: Int64?
    package var larger: Int32?
    package var isEmpty = false

    package init() {}

    /// Passes the nodes that meet all criteria to `found`, in order.
    package func search(_ nodes: [TreeWalk.Node], _ zk: ZooKeeper, found: (Path) -> Void)
        async throws(ClientError)
    {
        let candidates = nodes.filter { accepts($0.path, $0.stat) }
        guard let data else {
            for node in candidates { found(node.path) }
            return
        }

        try await zk.forEachExisting(
            candidates, byteCount: { Int($0.stat.dataLength) },
            request: { Request.getData($0.path) },
            receive: { node, reply in
                if reply.data.holds(data) { found(node.path) }
            })
    }

    private func accepts(_ path: Path, _ stat: Stat) -> Bool {
        if let pattern, !Glob.matches(path.lastComponent, pattern: pattern) { return false }
        if let owner, stat.ephemeralOwner != owner { return false }
        if let larger, stat.dataLength <= larger { return false }
        if isEmpty && stat.numChildren > 0 { return false }
        return !isEphemeral || stat.isEphemeral
    }
}

extension [UInt8] {
    fileprivate func holds(_ needle: [UInt8]) -> Bool {
        guard let first = needle.first else { return true }
        if needle.count > count { return false }
        return (0...(count - needle.count)).contains {
            self[$0] == first && self[$0...].starts(with: needle)
        }
    }
}
