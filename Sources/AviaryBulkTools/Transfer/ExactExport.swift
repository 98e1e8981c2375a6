import AviaryClient
import AviaryCommandLine
import AviarySystem
import AviaryText
import AviaryWire

/// Reads a whole tree through the client protocol, and proves that it did not change meanwhile.
struct ExactExport {
    private static let systemNodes: [Path] = ["/keeper", "/zookeeper"]
    private static let window = 256

    private let zk: ZooKeeper
    private let progress = Progress()
    /// Parents come before their children.
    private var nodes: [(path: Path, stat: Stat)] = []
    private(set) var ephemeralCount = 0

    var nodeCount: Int { nodes.count }

    init(of zk: ZooKeeper, to file: Descriptor) async throws {
        self.zk = zk
        defer { progress.finish() }
        do {
            try await zk.submit(.sync()).value
            try await list()
            for batch in batches(of: nodes) {
                progress.show("\(batch.startIndex) of \(nodes.count) nodes written")
                try file.write(await read(batch).flatMap(\.json))
            }
            try await zk.submit(.sync()).value
            try await checkIsUnchanged()
        } catch let error as ClientError where error.refusal == .noNode {
            if nodes.isEmpty { throw UsageError("the path after the servers does not exist") }
            throw changed(error.path ?? .root)
        } catch let error as ClientError where error.refusal == .noAuth {
            throw UsageError(
                "the ACL of \((error.path ?? .root).shown) or of its parent does not allow it; log in with --auth"
            )
        }
    }

    private func batches<Item>(of items: [Item]) -> [ArraySlice<Item>] {
        stride(from: 0, to: items.count, by: Self.window).map { items[$0...].prefix(Self.window) }
    }

    private mutating func list() async throws {
        var level = [Path.root]
        while !level.isEmpty {
            for batch in batches(of: exchange(&level, with: [])) {
                progress.show("\(nodes.count) nodes found")
                for (path, reply) in zip(batch, batch.map { zk.submit(.getChildrenWithStat($0)) }) {
                    let children = try await reply.value
                    let owner = NodeOwner(rawValue: children.stat.ephemeralOwner)
                    if owner != .none, !owner.isContainer, owner.ttlMilliseconds == nil {
                        ephemeralCount += 1
                    } else {
                        nodes.append((path, children.stat))
                    }
                    level += children.names.sorted().map { path / $0 }.filter {
                        !Self.systemNodes.contains($0)
                    }
                }
            }
        }
    }

    private func read(_ batch: ArraySlice<(path: Path, stat: Stat)>) async throws -> [ExactNode] {
        let replies = batch.map { [zk] path, stat in
            (
                zk.submit(.getData(path)), zk.submit(.getACL(path)),
                stat.cversion == 0
                    ? nil : Task { try await CounterProbe(zk: zk, parent: path).counter(stat) }
            )
        }
        var found: [ExactNode] = []
        for ((path, stat), reply) in zip(batch, replies) {
            let (node, acl) = (try await reply.0.value, try await reply.1.value.acl)
            guard node.stat == stat else { throw changed(path) }
            if acl.contains(where: \.isMasked) {
                throw UsageError(
                    "the ACL of \(path.shown) is hidden; log in as a user with all permissions")
            }
            var stored = StatPersisted(
                createdBy: stat.czxid, at: stat.ctime,
                owner: NodeOwner(rawValue: stat.ephemeralOwner))
            (stored.mzxid, stored.pzxid, stored.mtime) = (stat.mzxid, stat.pzxid, stat.mtime)
            (stored.version, stored.aversion) = (stat.version, stat.aversion)
            stored.cversion = Int32(clamping: try await reply.2?.value ?? 0)
            // In Keeper, a node without an ACL is open to all.
            found.append(
                ExactNode(
                    path: path, data: node.isNull ? nil : node.data,
                    acl: acl.isEmpty ? ACL.openToAll : acl, stat: stored,
                    total: path == .root ? nodes.count : nil))
        }
        return found
    }

    /// Every write changes the `Stat` of its node, or of the parent.
    private func checkIsUnchanged() async throws {
        for batch in batches(of: nodes) {
            progress.show("\(batch.startIndex) of \(nodes.count) nodes checked")
            for (node, reply) in zip(batch, batch.map { zk.submit(.exists($0.path)) }) {
                guard try await reply.value == node.stat else { throw changed(node.path) }
            }
        }
    }

    private func changed(_ path: Path) -> any Error {
        progress.finish()
        return ToolExit.found(
            "\(path.shown) changed during the export, so nothing was written; stop all clients, and wait for their sessions to end"
        )
    }
}
