public import AviaryClient

/// A client that holds or waits for a lock or leadership.
///
/// If its node is unreadable, and the session skips such nodes, `text` is empty, and `session` and
/// `token` are 0.
public struct Contender: Hashable, Identifiable, Sendable {
    /// The client's node. Deleting the node takes away the client's lock or its place in the queue.
    public let node: Path
    /// The client's description of itself: ``LockOptions/data``, or a leader's id.
    public let text: String
    public let session: SessionID
    /// The ``Grant/token`` that the client has, or will have.
    public let token: Int64
    public let isHolding: Bool
    /// Whether the client shares the lock with other readers.
    public let isReader: Bool

    public var id: Path { node }

    /// - Parameter stat: nil if the node is unreadable.
    init(_ name: ContenderName, at path: Path, text: String, _ stat: Stat?, isHolding: Bool) {
        node = path / name.name
        self.text = text
        session = SessionID(stat?.ephemeralOwner ?? 0)
        token = stat?.czxid.rawValue ?? 0
        self.isHolding = isHolding
        isReader = name.isShared
    }
}

extension ZooKeeper {
    /// The contenders under a path, in queue order; empty if the path does not exist.
    ///
    /// - Parameter capacity: the number of simultaneous holders.
    func contenders(at path: Path, capacity: Int = 1) async throws(ClientError) -> [Contender] {
        let queue = try await childPaths(of: [path]).compactMap { ContenderName($0.lastComponent) }
            .sorted()
        var contenders: [Contender] = []
        var areAllReaders = true
        var denied: Set<Path> = []
        let found = try await readNodes(queue.map { path / $0.name }) {
            denied.insert($0)
            return skips($0)
        }
        let nodes = Dictionary(found.map { ($0.path, $0) }) { $1 }
        for name in queue {
            let node = nodes[path / name.name]
            if let node {
                // `LockLayout.both` creates two nodes per contender in one transaction.
                if contenders.last?.token == node.stat.czxid.rawValue { continue }
            } else if !denied.contains(path / name.name) {
                continue
            }
            areAllReaders = areAllReaders && name.isShared
            let isHolding = contenders.count < capacity || areAllReaders
            contenders.append(
                Contender(name, at: path, text: node?.text ?? "", node?.stat, isHolding: isHolding))
        }
        return contenders
    }
}
