package import AviaryClient

/// Reads a subtree level by level. Nodes that are deleted meanwhile are not descended into.
package enum TreeWalk {
    package typealias Node = (path: Path, stat: Stat)

    /// The paths of a subtree, breadth-first.
    package static func paths(_ zk: ZooKeeper, _ top: Path) async throws(ClientError) -> [Path] {
        var all = [top]
        func add(_ names: [String], below parent: Path) {
            all += names.sorted(by: isOrdered).map { parent / $0 }
        }

        add(try await zk.submit(.getChildren(top)).value, below: top)
        var start = 1
        while start < all.count {
            let level = Array(all[start...])
            start = all.count
            try await zk.forEachExisting(
                level, request: { Request.getChildren($0) }, receive: { add($1, below: $0) })
        }
        return all
    }

    /// The nodes of a subtree with their stats, in depth-first order.
    package static func nodes(_ zk: ZooKeeper, _ top: Path) async throws(ClientError) -> [Node] {
        var nodes = await listedNodes(zk, top)
        if nodes.isEmpty {
            let paths = try await paths(zk, top)
            try await zk.forEachExisting(
                paths, request: { Request.exists($0) },
                receive: { path, stat in
                    if let stat { nodes.append((path, stat)) }
                })
        }
        return nodes.indices.sorted { isBefore(nodes[$0].path, nodes[$1].path) }.map { nodes[$0] }
    }

    /// Reads a subtree with one request per parent node, if the server can list children with their
    /// stats.
    ///
    /// - Returns: nothing after any failure. The caller then falls back to the ordinary walk, which
    ///   either succeeds or reports the node that failed.
    private static func listedNodes(_ zk: ZooKeeper, _ top: Path) async -> [Node] {
        guard (try? await zk.supports(.listWithStatAndData)) == true else { return [] }
        var nodes: [Node] = []
        var parents = [top]
        do throws(ClientError) {
            while !parents.isEmpty {
                let level = exchange(&parents, with: [])
                try await zk.forEachExisting(
                    level, request: { Request.listChildren($0, withData: false) },
                    receive: { parent, list in
                        if nodes.isEmpty { nodes.append((top, list.stat)) }

                        // Short names are cheaper to sort than paths, and the final sort merges sorted runs.
                        for index in list.names.indices.sorted(by: {
                            list.names[$0] < list.names[$1]
                        }) {
                            let path = parent.child(list.names[index].bytes)
                            nodes.append((path, list.stats[index]))
                            if list.stats[index].numChildren > 0 { parents.append(path) }
                        }
                    })
            }
        } catch {
            return []
        }
        return nodes
    }

    /// Compares by component, so that `/a/b` precedes `/a-b`: a slash sorts before any other byte.
    private static func isBefore(_ left: Path, _ right: Path) -> Bool {
        let slash = UInt8(ascii: "/")
        let (left, right) = (left.bytes, right.bytes)
        for index in 0..<min(left.count, right.count) where left[index] != right[index] {
            return left[index] == slash || right[index] != slash && left[index] < right[index]
        }
        return left.count < right.count
    }

    /// Compares names by UTF-16 code units, as Java does.
    package static func isOrdered(_ left: String, _ right: String) -> Bool {
        // The order of UTF-8 is the same, except that surrogates precede U+E000 to U+FFFF, which begin with these two bytes.
        func rank(_ byte: UInt8) -> Int {
            byte == 0xEE || byte == 0xEF ? Int(byte) + 0x10 : Int(byte)
        }
        return left.utf8.lexicographicallyPrecedes(right.utf8) { rank($0) < rank($1) }
    }
}

extension Path {
    /// The number of components.
    var depth: Int { self == .root ? 0 : bytes.count { $0 == UInt8(ascii: "/") } }
}

extension Stat {
    /// Whether a session owns the node. Containers and TTL nodes also use `ephemeralOwner`, as a
    /// marker.
    package var isEphemeral: Bool {
        let owner = UInt64(bitPattern: ephemeralOwner)
        return owner != 0 && owner != 1 << 63 && owner >> 56 != 0xff
    }
}
