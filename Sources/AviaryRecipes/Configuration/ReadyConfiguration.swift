public import AviaryClient

/// A multi-node configuration that is always read consistently: its `ready` node is absent during
/// an update.
///
/// Layout: `<root>/<name>` for each entry and `<root>/ready`, all persistent. Writes: as few
/// transactions as the entries fit into. Notifications: two for each configuration and each reader
/// of ``updates``.
public struct ReadyConfiguration: Sendable {
    /// A complete configuration.
    public struct Snapshot: Hashable, Sendable {
        public var entries: [String: [UInt8]]
        /// The transaction that completed the configuration. A later configuration has a higher
        /// zxid.
        public var zxid: Zxid
    }

    public let root: Path
    private let zk: ZooKeeper
    private let readyName: String

    public init(_ zk: ZooKeeper, at root: Path, readyName: String = "ready") {
        self.zk = zk
        self.root = root
        self.readyName = readyName
    }

    private var ready: Path { root / readyName }

    // MARK: reading

    /// The configuration; nil while it is being changed, and after an incomplete change.
    public func snapshot() async throws(ClientError) -> Snapshot? {
        try await snapshot(.request)
    }

    private func snapshot(_ scope: Retry.Scope) async throws(ClientError) -> Snapshot? {
        while let before = try await zk.readRetrying(.exists(ready), scope: scope) {
            let paths = try await zk.childPaths(of: [root], scope: scope).filter { $0 != ready }
            let nodes = try await zk.readNodes(paths, scope: scope)
            // Every writer deletes `ready` first, so an unchanged czxid means a consistent read.
            if try await zk.readRetrying(.exists(ready), scope: scope)?.czxid == before.czxid {
                return Snapshot(entries: nodes.dataByName, zxid: before.czxid)
            }
        }
        return nil
    }

    /// Yields the configuration as soon as it is complete, then each newer configuration.
    public var updates: Updates<Snapshot> {
        Updates { [self] in
            var copy = NodeCopy(zk, ready)
            var newest = Zxid.zero
            return {
                while try await copy.next() {
                    guard copy.node != nil, let snapshot = try await snapshot(.background),
                        snapshot.zxid > newest
                    else { continue }
                    newest = snapshot.zxid
                    return snapshot
                }
                return nil
            }
        }
    }

    // MARK: writing

    /// Replaces the current configuration.
    ///
    /// If several clients publish at once, the client that started last wins, and the others then
    /// retry. After an incomplete change there is no configuration until a client publishes again.
    ///
    /// - Parameters:
    ///   - entries: the data by name. A name that contains a slash or equals the `ready` node's
    ///     name causes `.invalidArgument`.
    ///   - holding: the node that proves the caller's leadership. Writing stops once that node is
    ///     gone.
    /// - Throws: `.refused(.noNode)` with that node's path, or the client's error.
    public func publish(
        _ entries: [String: [UInt8]], holding: Path? = nil
    ) async throws(ClientError) {
        var nodes: [Path: [UInt8]] = [:]
        for (name, data) in entries { nodes[try root.child(validating: name)] = data }
        guard nodes[try root.child(validating: readyName)] == nil else {
            throw ClientError(
                .invalidArgument, operation: "publish", path: ready,
                detail:
                    "this name marks a complete configuration; rename the entry, or pass another readyName"
            )
        }
        var retry = Retry(zk)
        while true {
            try await zk.make(root, .persistent)
            do throws(ClientError) {
                let rootNode = try await zk.getData(root)
                let existing = Set(try await zk.childPaths(of: [root]))
                return try await write(steps(from: existing, to: nodes), rootNode, holding)
            } catch {
                if let holding, error.failedOperation == 0, error.refusal == .noNode {
                    throw ClientError(.refused(.noNode), operation: "publish", path: holding)
                }
                try await retry.wait(after: error, conflicts: [.noNode, .nodeExists, .badVersion])
            }
        }
    }

    private enum Step {
        case create(Path, [UInt8])
        case set(Path, [UInt8])
        case delete(Path)

        var byteCount: Int {
            switch self {
            case .create(let path, let data), .set(let path, let data):
                path.bytes.count + data.count + 64
            case .delete(let path): path.bytes.count + 32
            }
        }

        func add(to multi: inout Multi) {
            switch self {
            case .create(let path, let data): multi.create(path, data)
            case .set(let path, let data): multi.setData(path, data)
            case .delete(let path): multi.delete(path)
            }
        }
    }

    private func steps(from existing: Set<Path>, to nodes: [Path: [UInt8]]) -> [Step] {
        var steps: [Step] = existing.contains(ready) ? [.delete(ready)] : []
        steps += existing.sorted().filter { nodes[$0] == nil && $0 != ready }.map(Step.delete)
        for (path, data) in nodes.sorted(by: { $0.key < $1.key }) {
            steps.append(existing.contains(path) ? .set(path, data) : .create(path, data))
        }
        return steps + [.create(ready, [])]
    }

    /// The first transaction increments the root's version, which fences off earlier publishers.
    /// The middle transactions are then pipelined. The last transaction, which creates `ready`, is
    /// sent after all the others have succeeded.
    private func write(
        _ steps: [Step], _ rootNode: NodeData, _ holding: Path?
    ) async throws(ClientError) {
        let version = rootNode.stat.version
        var parts = parts(of: steps, holding) { multi, isFirst in
            if isFirst {
                multi.setData(root, rootNode.isNull ? nil : rootNode.data, version: version)
            } else {
                multi.check(root, version: version &+ 1)
            }
        }
        // Validate sizes first: the first transaction invalidates the current configuration.
        for part in parts { try zk.validate(part) }
        let last = parts.removeLast()
        if !parts.isEmpty { try await zk.multi(parts.removeFirst()) }
        let pending = parts.map { zk.submit(.multi($0)) }
        for reply in pending { _ = try await reply.value }
        try await zk.multi(last)
    }

    /// Packs the steps into transactions that fill at most half of the client's size limit.
    private func parts(
        of steps: [Step], _ holding: Path?, begin: (inout Multi, _ isFirst: Bool) -> Void
    ) -> [Multi] {
        var parts: [Multi] = []
        var byteCount = 0
        let maximumBytes = min(zk.configuration.maximumRequestBytes / 2, 500_000)
        for step in steps {
            if parts.isEmpty || byteCount + step.byteCount > maximumBytes {
                var multi = Multi()
                if let hold = Hold.ofTask.last(where: { $0.nodes[0].path == holding }) {
                    Grant(hold: hold).fence(&multi)
                } else if let holding {
                    multi.check(holding, version: -1)
                }
                begin(&multi, parts.isEmpty)
                parts.append(multi)
                byteCount = 0
            }
            step.add(to: &parts[parts.count - 1])
            byteCount += step.byteCount
        }
        return parts
    }
}
