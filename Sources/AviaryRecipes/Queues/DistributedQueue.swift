public import AviaryClient
import Synchronization

/// A queue to which many processes add items. Each item is taken by one process, oldest first.
///
/// An item may appear twice if the connection was lost while it was being added. Where that
/// matters, include an id. ZooKeeper keeps all items in memory, and each new item wakes all waiting
/// clients, so use the queue for a few thousand items, not for a stream of messages.
///
/// Layout: ``QueueLayout``. Writes: one to add an item, one to take it; with
/// ``withNext(takenAt:_:)`` two to take it. Notifications: one for each item and each waiting
/// client.
public struct DistributedQueue<Item: Sendable>: Sendable {
    public let path: Path
    let zk: ZooKeeper
    let layout: QueueLayout
    private let codec: Codec<Item>
    private let parents: Parents
    private let cache = Cache()

    private final class Cache: Sendable { let backlog = Mutex(QueueBacklog()) }

    public init(
        _ zk: ZooKeeper, at path: Path, layout: QueueLayout = .simple, codec: Codec<Item>,
        parents: Parents = .container
    ) {
        self.zk = zk
        self.path = path
        self.layout = layout
        self.codec = codec
        self.parents = parents
    }

    /// Adds an item at the end of the queue, or after the other items with the same priority.
    ///
    /// - `priority`: items with the lowest value are taken first. Either all items of a
    ///   queue must have a priority, or none.
    public func put(_ item: Item, priority: Int32? = nil) async throws {
        let data = layout.frame([try codec.encode(item)])
        let name = path / layout.name(priority: priority)
        try await zk.retrying { () throws(ClientError) in
            try await zk.withParents(of: name, parents) { () throws(ClientError) in
                try await zk.create(name, data, mode: .persistentSequential)
            }
        }
    }

    /// Takes the first item, or waits for one. The item is removed at once: if this process fails
    /// while handling it, no other consumer gets it. See ``withNext(takenAt:_:)``.
    ///
    /// - Throws: ``RecipeError/outcomeUnknown(_:)`` if the connection was lost and the item may
    ///   have been removed.
    public func take() async throws -> Item {
        if let item = try await first(attempt: take) { return item }
        while true {
            let (children, watch) = try await zk.childrenAndWatch(path)
            if let children, let item = try await first(of: children, attempt: take) { return item }
            try await watch.nextEvent()
        }
    }

    /// Takes the first item, or returns nil if there is none.
    public func takeIfAny() async throws -> Item? {
        if let item = try await first(attempt: take) { return item }
        guard let children = try await zk.readIfExists(.getChildrenWithStat(path), scope: .request)
        else { return nil }
        return try await first(of: children, attempt: take)
    }

    /// The items in their order, without unreadable ones.
    public func items() async throws -> [Item] {
        let paths = try await zk.childPaths(of: [path]).filter(isItem).sorted()
        return try await zk.readNodes(paths, skipsDenied: zk.skips).flatMap { node in
            (layout.items(in: node.data) ?? []).compactMap { try? codec.decode($0) }
        }
    }

    func isItem(_ path: Path) -> Bool { path.lastComponent.hasPrefix(layout.prefix) }

    /// Nil if the item is gone, or is skipped because of its ACL.
    func read(_ item: Path) async throws(ClientError) -> CachedNode? {
        try await zk.readNodes([item], skipsDenied: zk.skips).first
    }

    /// An item, and the remaining contents of its node.
    struct Found {
        var item: Item
        var node: CachedNode
        /// The node's data without this item; nil if this was the node's only item.
        var rest: [UInt8]?
    }

    /// Decodes the first item of a node. Returns nil if the node cannot be decoded, in which case
    /// the node stays in the queue.
    func decode(_ node: CachedNode) -> Found? {
        guard let items = layout.items(in: node.data), let item = try? codec.decode(items[0]) else {
            return nil
        }
        let rest = Array(items.dropFirst())
        return Found(item: item, node: node, rest: rest.isEmpty ? nil : layout.frame(rest))
    }

    /// Calls `attempt` with each item in order, until it returns a result.
    ///
    /// - Parameter listing: the queue's children; nil to use the cached listing while it is valid.
    func first<Result>(
        of listing: NodeChildren? = nil, skipping taken: Set<String> = [],
        attempt: (Found) async throws -> Result?
    ) async throws -> Result? {
        try await zk.exclusively(on: path) {
            if let listing { cache.backlog.withLock { $0.load(listing, of: path, layout: layout) } }
            let (listed, hasPriorities, missLimit) = cache.backlog.withLock {
                ($0.listed, $0.hasPriorities, $0.missLimit)
            }
            guard let listed else { return nil }
            if listing == nil, hasPriorities {
                guard try await zk.stats(of: [path])[0]?.childCreations == listed.childCreations
                else { return nil }
            }
            var (index, misses) = (0, 0)
            while listing != nil || misses < missLimit,
                let item = cache.backlog.withLock({ $0.item(at: index) })
            {
                if !taken.contains(item.lastComponent) {
                    // Skip a newer node with the same name, which occurs if the empty queue was
                    // removed and recreated.
                    guard let node = try await read(item),
                        node.stat.czxid <= listed.pzxid
                    else {
                        cache.backlog.withLock { $0.remove(item) }
                        misses += 1
                        continue
                    }
                    if let found = decode(node), let result = try await attempt(found) {
                        return result
                    }
                }
                index += 1
            }
            return nil
        }
    }

    /// Takes an item from the node. Returns nil if other consumers have taken all of the node's
    /// items.
    private func take(_ first: Found) async throws -> Item? {
        var next: Found? = first
        while let found = next {
            // Shielded, so that cancellation cannot leave the outcome unknown.
            if try await shielded({ try await remove(found) }) {
                if found.rest == nil { cache.backlog.withLock { $0.remove(found.node.path) } }
                return found.item
            }
            next = try await read(found.node.path).flatMap(decode)
        }
        return nil
    }

    /// - Returns: false if another consumer took the item first.
    private func remove(_ found: Found) async throws -> Bool {
        let path = found.node.path
        let version = found.node.stat.version
        var retry = Retry(zk)
        while true {
            do throws(ClientError) {
                if let rest = found.rest {
                    try await zk.setData(path, rest, version: version)
                } else {
                    try await zk.delete(path, version: version)
                }
                return true
            } catch {
                if error.refusal == .noNode || error.refusal == .badVersion { return false }
                // If the node is unchanged after a sync, the lost request did not and will not
                // remove the item.
                if error.outcome == .unknown {
                    guard error.code == .connectionLost,
                        case .success(found.node.stat) = await outcome(of: {
                            try await zk.currentStat(of: path)
                        })
                    else { throw RecipeError.outcomeUnknown(error) }
                }
                try await retry.wait(after: error)
            }
        }
    }
}

extension DistributedQueue where Item == String {
    /// A queue of text.
    public init(
        _ zk: ZooKeeper, at path: Path, layout: QueueLayout = .simple,
        parents: Parents = .container
    ) {
        self.init(zk, at: path, layout: layout, codec: .text, parents: parents)
    }
}
