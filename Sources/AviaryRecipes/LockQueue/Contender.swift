public import AviaryClient

/// A client that holds or waits for a lock or leadership.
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

    init(_ name: ContenderName, at path: Path, text: String, _ stat: Stat, isHolding: Bool) {
        node = path / name.name
        self.text = text
        session = SessionID(stat.ephemeralOwner)
        token = stat.czxid.rawValue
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
        for node in try await readNodes(queue.map { path / $0.name }) {
            // `LockLayout.both` creates two nodes per contender in one transaction, so skip a node
            // with the same czxid as the previous one.
            guard let name = ContenderName(node.path.lastComponent),
                contenders.last?.token != node.stat.czxid.rawValue
            else { continue }
            areAllReaders = areAllReaders && name.isShared
            let isHolding = contenders.count < capacity || areAllReaders
            contenders.append(
                Contender(name, at: path, text: node.text, node.stat, isHolding: isHolding))
        }
        return contenders
    }
}
