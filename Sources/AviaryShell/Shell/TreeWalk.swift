import AviaryClient

/// Walks a subtree breadth-first, with pipelined requests.
@ShellActor
enum TreeWalk {
    /// The paths of a subtree, parents first. Nodes deleted during the walk are not descended into.
    static func paths(_ shell: Shell, _ top: Path) async throws(ShellError) -> [Path] {
        _ = try await shell.ask(.getChildren(top))
        var all = [top]
        var level = [top]
        while !level.isEmpty {
            var next: [Path] = []
            var walk = Pipelined(level) { [client = shell.client] in
                client.submit(.getChildren($0))
            }
            while let (path, names) = try await walk.next() {
                next += names.sorted(by: Shell.isOrdered).map { path / $0 }
            }
            all += next
            level = next
        }
        return all
    }

    /// The nodes of a subtree with their stats, in depth-first order.
    static func nodes(
        _ shell: Shell, _ top: Path
    ) async throws(ShellError) -> [(path: Path, stat: Stat)] {
        if let listed = await listedNodes(shell, top) {
            return listed.sorted { isBefore($0.path, $1.path) }
        }
        let paths = try await paths(shell, top)
        var nodes: [(path: Path, stat: Stat)] = []
        var walk = Pipelined(paths) { [client = shell.client] in client.submit(.exists($0)) }
        while let (path, stat) = try await walk.next() {
            if let stat { nodes.append((path, stat)) }
        }
        return nodes.sorted { isBefore($0.path, $1.path) }
    }

    /// Reads a subtree with one request per parent node, if the server can list children with their
    /// stats.
    ///
    /// - Returns: nil after any failure. The caller then falls back to the ordinary walk, which
    ///   either succeeds or reports the node that failed.
    private static func listedNodes(_ shell: Shell, _ top: Path) async -> [(
        path: Path, stat: Stat
    )]? {
        guard (try? await shell.client.supports(.listWithStatAndData)) == true else { return nil }
        var nodes: [(path: Path, stat: Stat)] = []
        var parents = [top]
        do throws(ShellError) {
            while !parents.isEmpty {
                var walk = Pipelined(parents) { [client = shell.client] in
                    client.submit(.listChildren($0, withData: false))
                }
                parents = []
                while let (parent, list) = try await walk.next() {
                    if nodes.isEmpty { nodes.append((top, list.stat)) }
                    for (name, stat) in zip(list.names, list.stats) {
                        let path = parent.child(name.bytes)
                        nodes.append((path, stat))
                        if stat.numChildren > 0 { parents.append(path) }
                    }
                }
            }
        } catch {
            return nil
        }
        return nodes.isEmpty ? nil : nodes
    }

    /// Compares by component, so that `/a/b` precedes `/a-b`: a slash sorts before any other byte.
    static func isBefore(_ left: Path, _ right: Path) -> Bool {
        let slash = UInt8(ascii: "/")
        return left.bytes.lexicographicallyPrecedes(right.bytes) { first, second in
            if first == second { return false }
            if first == slash { return true }
            return second != slash && first < second
        }
    }
}

extension Path {
    /// The number of components.
    var depth: Int { self == .root ? 0 : bytes.count { $0 == UInt8(ascii: "/") } }
}
