import AviaryBulkTools
import AviaryClient

/// Reads only the open part of a tree.
@ShellActor
final class TreeReader {
    private enum Answer<Reply> {
        case reply(Reply)
        case gone
        case forbidden
    }

    var tree: OpenTree
    /// Watches each visible node; nil if changes are not followed.
    var watches: TreeWatches?

    init(_ tree: OpenTree) {
        self.tree = tree
    }

    /// Reads the nodes and, recursively, the children of the open nodes.
    func read(_ paths: [Path], _ zk: ZooKeeper) async throws(ClientError) {
        var level = paths
        while !level.isEmpty {
            // Set the watches before reading, so that no change is missed.
            try await watches?.add(level, zk)
            let stats = try await Self.ask(level, zk) { .exists($0) }
            for (path, answer) in zip(level, stats) {
                switch answer {
                case .reply(let stat?): tree.setNode(path, stat)
                case .reply(nil), .gone: tree.removeNode(path)
                case .forbidden: tree.setNode(path, nil)
                }
            }
            let open = level.filter { tree.isOpen($0) }
            let names = try await Self.ask(open, zk) { .getChildren($0) }
            level = []
            for (path, answer) in zip(open, names) {
                switch answer {
                case .reply(let names): level += tree.setChildren(path, names)
                case .gone: tree.removeNode(path)
                // Mark the node as unreadable here too: servers before 3.9 return the stat without
                // checking the ACL, so only `getChildren` reveals the missing permission.
                case .forbidden: tree.setNode(path, nil)
                }
            }
        }
        watches?.keep { tree.nodes[$0] != nil || $0 == tree.top }
    }

    /// Opens `depth` levels from the top, or as many as fit in `maximumLines`.
    func openLevels(_ depth: Int?, maximumLines: Int, _ zk: ZooKeeper) async throws(ClientError) {
        var lineCount = 1
        var level = [tree.top]
        var isFirst = true
        try await read(level, zk)
        for _ in 0..<(depth ?? .max) {
            let inner = level.filter { childCount($0) > 0 }
            if inner.isEmpty { return }
            lineCount += inner.reduce(0) { $0 + min(childCount($1), OpenTree.pageCount + 1) }
            if depth == nil && !isFirst && lineCount > maximumLines { return }
            isFirst = false
            let closed = inner.filter { !tree.isOpen($0) }
            for path in closed { tree.open(path) }
            try await read(closed, zk)
            level = inner.flatMap { path in
                (tree.nodes[path]?.children ?? []).map { path / $0 }
            }
        }
    }

    private func childCount(_ path: Path) -> Int { tree.nodes[path]?.childCount ?? 0 }

    /// Returns the replies in the order of the paths.
    private static func ask<Reply>(
        _ paths: [Path], _ zk: ZooKeeper, _ request: (Path) -> Request<Reply>
    ) async throws(ClientError) -> [Answer<Reply>] {
        try await zk.outcomes(for: paths, request: request).map { outcome throws(ClientError) in
            switch outcome {
            case .success(let reply): .reply(reply)
            case .failure(let error) where error.refusal == .noNode: .gone
            case .failure(let error) where error.refusal == .noAuth: .forbidden
            case .failure(let error): throw error
            }
        }
    }
}
