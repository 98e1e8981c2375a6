public import AviaryClient

/// A value in one node that many processes watch.
///
/// Layout: the node's data, as written by the codec. Writes: one for each change. Notifications:
/// one for each value that a reader consumes.
public struct ConfigurationNode<Value: Sendable>: Sendable {
    /// A value with the `Stat` of its node.
    public struct Versioned: Sendable {
        public var value: Value
        public var stat: Stat
    }

    public let path: Path
    private let zk: ZooKeeper
    private let codec: Codec<Value>
    private let parents: Parents

    public init(
        _ zk: ZooKeeper, at path: Path, codec: Codec<Value>, parents: Parents = .persistent
    ) {
        self.zk = zk
        self.path = path
        self.codec = codec
        self.parents = parents
    }

    /// The value, or nil if the node does not exist.
    ///
    /// - Throws: ``RecipeError/unreadable(_:_:)``, or the client's error.
    public func load() async throws -> Versioned? {
        try await zk.readNodes([path]).first.map(read)
    }

    /// Waits for the first readable value, for processes that may start before it is written.
    ///
    /// - Throws: the client's error if the session ends or the task is cancelled.
    public func whenStored() async throws -> Versioned {
        for try await current in updates {
            if let current { return current }
        }
        throw ClientError.ofEnd
    }

    /// Stores a value unconditionally, and creates the node and its parents if necessary. Retries
    /// after a lost reply.
    @discardableResult
    public func store(_ value: Value) async throws -> Stat {
        let data = try codec.encode(value)
        return try await zk.retrying(conflicts: [.nodeExists]) { () throws(ClientError) in
            do throws(ClientError) {
                return try await zk.setData(path, data)
            } catch {
                guard error.refusal == .noNode else { throw error }
                return try await zk.create(path, data, parents: parents).stat
            }
        }
    }

    /// Stores a value if the node still has this version.
    ///
    /// - Throws: `.refused(.badVersion)` if another client has changed the node; load it again. If
    ///   the value may have been stored, the client's error with an unknown outcome, as for a plain
    ///   write.
    @discardableResult
    public func store(_ value: Value, ifVersion version: Int32) async throws -> Stat {
        let data = try codec.encode(value)
        var retry = Retry(zk)
        while true {
            let seen = zk.lastZxid
            do throws(ClientError) {
                return try await zk.setData(path, data, version: version)
            } catch {
                if error.outcome == .unknown,
                    await !zk.isKnownNotApplied(
                        error, to: path, data, version: version, sentAfter: seen)
                {
                    throw error
                }
                try await retry.wait(after: error)
            }
        }
    }

    /// The current value, then the newest one after each change; nil while the node does not exist.
    /// Unreadable values are logged and skipped, so that a typo does not stop running programs:
    /// ``load()`` reports the error.
    public var updates: Updates<Versioned?> {
        Updates { [self] in
            var copy = NodeCopy(zk, path)
            return {
                while try await copy.next() {
                    guard let node = copy.node else { return .some(nil) }
                    if let value = codec.readOrReport(node, to: zk) {
                        return Versioned(value: value, stat: node.stat)
                    }
                }
                return nil
            }
        }
    }

    private func read(_ node: CachedNode) throws(RecipeError) -> Versioned {
        Versioned(value: try codec.read(node), stat: node.stat)
    }
}

extension ConfigurationNode where Value == String {
    /// Creates a configuration node whose value is text.
    public init(_ zk: ZooKeeper, at path: Path) {
        self.init(zk, at: path, codec: .text)
    }
}
