import AviaryClient
import AviaryCommandLine
import AviarySystem
import AviaryText
import AviaryWire

/// Reads a whole tree through the client protocol, and proves that it did not change meanwhile.
struct ExactExport {
    private static let systemNodes: [Path] = ["/keeper", "/zookeeper"]
    private static let pieceByteCount = 256 << 10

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
            let acls = try await readACLs()
            try await write(acls, counters: try await findCounters(), to: file)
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

    private mutating func list() async throws {
        var level = [Path.root]
        while !level.isEmpty {
            let paths = exchange(&level, with: [])
            try await zk.forEach(
                paths, request: { Request.getChildrenWithStat($0) },
                receive: { path, outcome in
                    let children = try outcome.get()
                    let owner = NodeOwner(rawValue: children.stat.ephemeralOwner)
                    if owner != .none, !owner.isContainer, owner.ttlMilliseconds == nil {
                        ephemeralCount += 1
                    } else {
                        nodes.append((path, children.stat))
                    }
                    level += children.names.sorted().map { path / $0 }.filter {
                        !Self.systemNodes.contains($0)
                    }
                    progress.show("\(nodes.count) nodes found")
                })
        }
    }

    /// The ACL of each node. Equal ones share their memory.
    private func readACLs() async throws -> [[ACL]] {
        var acls: [[ACL]] = []
        var shared: Set<[ACL]> = []
        try await zk.forEach(
            nodes, request: { Request.getACL($0.path) },
            receive: { node, outcome in
                let acl = try outcome.get().acl
                if acl.contains(where: \.isMasked) {
                    throw UsageError(
                        "the ACL of \(node.path.shown) is hidden; log in as a user with all permissions"
                    )
                }

                // In Keeper, a node without an ACL is open to all.
                acls.append(
                    acl.isEmpty || acl.isOpenToAll
                        ? ACL.openToAll : shared.insert(acl).memberAfterInsert)
                progress.show("\(acls.count) of \(nodes.count) ACLs read")
            })
        return acls
    }

    /// The next sequence number of each node. All the searches advance together.
    private func findCounters() async throws -> [Int32] {
        var counters = [Int32](repeating: 0, count: nodes.count)
        var open: [(index: Int, probe: CounterProbe)] = []
        func note(_ probe: CounterProbe, at index: Int) {
            guard let counter = probe.counter else { return open.append((index, probe)) }
            counters[index] = Int32(clamping: counter)
        }

        for (index, node) in nodes.enumerated() where node.stat.cversion != 0 {
            note(CounterProbe(node.path, node.stat), at: index)
        }
        while !open.isEmpty {
            progress.show("\(open.count) sequence counters left")
            let searches = exchange(&open, with: [])
            try await zk.forEach(
                searches, request: { $0.probe.request },
                receive: { search, outcome in
                    var probe = search.probe
                    try probe.take(outcome)
                    note(probe, at: search.index)
                })
        }
        return counters
    }

    private func write(_ acls: [[ACL]], counters: [Int32], to file: Descriptor) async throws {
        var piece: [UInt8] = []
        try await zk.forEach(
            nodes.indices, byteCount: { Int(nodes[$0].stat.dataLength) },
            request: { Request.getData(nodes[$0].path) },
            receive: { index, outcome in
                let (path, stat) = nodes[index]
                let node = try outcome.get()
                guard node.stat == stat else { throw changed(path) }

                var stored = StatPersisted(
                    createdBy: stat.czxid, at: stat.ctime,
                    owner: NodeOwner(rawValue: stat.ephemeralOwner))
                (stored.mzxid, stored.pzxid, stored.mtime) = (stat.mzxid, stat.pzxid, stat.mtime)
                (stored.version, stored.aversion) = (stat.version, stat.aversion)
                stored.cversion = counters[index]
                piece +=
                    ExactNode(
                        path: path, data: node.isNull ? nil : node.data, acl: acls[index],
                        stat: stored,
                        total: path == .root ? nodes.count : nil
                    ).json

                if piece.count >= Self.pieceByteCount { try file.write(exchange(&piece, with: [])) }
                progress.show("\(index) of \(nodes.count) nodes written")
            })
        try file.write(piece)
    }

    /// Every write changes the `Stat` of its node, or of the parent.
    private func checkIsUnchanged() async throws {
        try await zk.forEach(
            nodes.indices, request: { Request.exists(nodes[$0].path) },
            receive: { index, outcome in
                guard try outcome.get() == nodes[index].stat else {
                    throw changed(nodes[index].path)
                }
                progress.show("\(index) of \(nodes.count) nodes checked")
            })
    }

    private func changed(_ path: Path) -> any Error {
        progress.finish()
        return ToolExit.found(
            "\(path.shown) changed during the export, so nothing was written; stop all clients, and wait for their sessions to end"
        )
    }
}
