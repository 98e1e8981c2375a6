public import AviaryClient

/// A node for information that is not known yet, such as the address of a master that a scheduler
/// has not placed yet. All participants know the path. The master writes the information, the
/// workers wait for it, and deleting the node notifies all participants that the job is over.
///
/// Layout: one node, empty until it is filled. Writes: one to open, one to fill, one to close.
/// Notifications: one per write for each reader.
public struct Rendezvous<Info: Sendable>: Sendable {
    public let path: Path
    private let zk: ZooKeeper
    private let codec: Codec<Info>

    /// - `codec`: must never encode information as empty data.
    public init(_ zk: ZooKeeper, at path: Path, codec: Codec<Info>) {
        self.zk = zk
        self.path = path
        self.codec = codec
    }

    /// Opens the rendezvous while `body` runs and the session lives. `body` is cancelled if another
    /// client closes the rendezvous.
    ///
    /// - Throws: ``RecipeError/nameTaken(_:)``, ``RecipeError/gone(_:)``,
    ///   ``RecipeError/lockLost(_:)`` in a shutdown, the client's error, or the error of `body`.
    public func whileOpen<Result: Sendable>(
        @_inheritActorContext _ body: @escaping @Sendable () async throws -> Result
    ) async throws -> Result {
        let node = try await zk.createOwn(path, parents: .persistent)
        return try await zk.users.delayingShutdown("\(path)") {
            let result = await outcome {
                try await supervised {
                    try await zk.holding(path, body)
                } by: {
                    try await zk.untilGone(path, czxid: node.stat.czxid)
                    throw RecipeError.gone(path)
                }
            }
            try await zk.release(node)
            return try result.get()
        }
    }

    /// Opens the rendezvous until a client closes it.
    public func open() async throws(ClientError) {
        try await zk.make(path, .persistent)
    }

    public func close() async throws(ClientError) {
        try await zk.deleteOnce(path)
    }

    /// Fills in the information, now or once the rendezvous is open. Further calls update it for
    /// readers of ``updates``.
    public func fill(_ info: Info) async throws {
        let data = try codec.encode(info)
        var copy = NodeCopy(zk, path)
        while try await copy.next() {
            if copy.node == nil { continue }
            do throws(ClientError) {
                try await zk.retrying { () throws(ClientError) in try await zk.setData(path, data) }
                return
            } catch {
                guard error.refusal == .noNode else { throw error }
            }
        }
        throw ClientError.ofEnd
    }

    /// The information, as soon as it is available.
    ///
    /// - Throws: ``RecipeError/gone(_:)`` if the rendezvous is closed before it is filled.
    public func meet() async throws -> Info {
        for try await info in updates { return info }
        if Task.isCancelled || zk.state.isFinal { throw ClientError.ofEnd }
        throw RecipeError.gone(path)
    }

    /// The information, and each later version. Ends when the rendezvous is closed.
    public var updates: Updates<Info> {
        Updates { [self] in
            var copy = NodeCopy(zk, path)
            var opened: Zxid?
            return {
                while try await copy.next() {
                    if let opened, copy.node?.stat.czxid != opened { return nil }
                    guard let node = copy.node else { continue }
                    opened = node.stat.czxid
                    if !node.data.isEmpty { return try codec.read(node) }
                }
                return nil
            }
        }
    }

    /// Returns when the current rendezvous is closed, or immediately if none is open. This is the
    /// signal to clean up.
    public func untilClosed() async throws(ClientError) {
        try await zk.untilGone(path)
    }
}

extension Rendezvous where Info == String {
    /// A rendezvous for text.
    public init(_ zk: ZooKeeper, at path: Path) {
        self.init(zk, at: path, codec: .text)
    }
}
