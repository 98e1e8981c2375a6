public import AviaryClient
import Synchronization

/// A key or value of a ``ReplicatedMap``: text without commas and slashes.
public typealias MapText = Hashable & LosslessStringConvertible & Sendable

/// A map that many processes replicate in memory. Each process adds the entries that it learns,
/// such as the port on which a MAC address was seen.
///
/// If a key has several values, the newest wins. Learned entries are deleted with the session that
/// added them. Persistent entries remain, and apply only if the key has no learned entry.
///
/// Layout, as in MidoNet: a child for each entry, without data. Learned: `<key>,<value>,<number>`,
/// ephemeral, numbered by the server. Persistent: `<key>,<value>,2147483647`. Writes: one for each
/// entry, and one when it is replaced. Notifications: one for each change and each replica. Reads:
/// only the names of all entries, initially and after each reconnect.
public final class ReplicatedMap<Key: MapText, Value: MapText>: Sendable {
    /// The change of a key since a reader's previous update.
    public struct Change: Hashable, Sendable {
        public let key: Key
        public let old: Value?
        public let new: Value?

        public init(key: Key, old: Value?, new: Value?) {
            self.key = key
            self.old = old
            self.new = new
        }
    }

    public let path: Path
    private let zk: ZooKeeper
    private let replica: Replica<Key, Value>
    private let rows = Mutex(MapRows<Key, Value>())
    /// This session's learned entries.
    private let own = Mutex<[Key: [MapEntry<Key, Value>]]>([:])

    private init(_ zk: ZooKeeper, _ path: Path) {
        self.zk = zk
        self.path = path
        replica = Replica(zk)
    }

    /// Reads the map, then runs `body`, and finally removes the entries that this process has
    /// learned.
    ///
    /// If the session ends, `body` continues with the last known entries.
    public static func withMap<Result>(
        _ zk: ZooKeeper, at path: Path, of key: Key.Type = Key.self,
        to value: Value.Type = Value.self,
        _ body: (ReplicatedMap) async throws -> Result
    ) async throws -> Result {
        let map = ReplicatedMap(zk, path)
        var names = NameCopy(zk, path)
        map.store(try await names.next(), of: names)
        let result = await outcome {
            try await map.replica.run(following: names, at: path) {
                try await body(map)
            } advance: { names throws(ClientError) in
                map.store(try await names.next(willReload: map.replica.markStale), of: names)
            }
        }
        // Delete concurrently, since there may be many.
        try await withThrowingTaskGroup(of: Void.self) { group in
            for entry in map.own.withLock({ Array($0.values.joined()) }) {
                group.addTask { try await zk.release(path / entry.name, czxid: nil) }
            }
            try await group.waitForAll()
        }
        return try result.get()
    }

    // MARK: reading

    /// The value for a key, read from memory.
    public subscript(key: Key) -> Value? { replica.state.read { $0.entries[key] } }

    public var entries: [Key: Value] { replica.state.read(\.entries) }

    public func keys(of value: Value) -> Set<Key> {
        replica.state.read { Set($0.entries.lazy.filter { $0.value == value }.map(\.key)) }
    }

    /// Whether changes may be missing in this copy.
    public var isStale: Bool { replica.state.read(\.isStale) }

    /// Yields all entries first, then the changes since the reader's previous update.
    public var updates: Updates<[Change]> {
        Updates { [replica] in
            let reader = Replica.Reader(replica)
            var isFirst = true
            return {
                while let changes = try await reader.next({ state, old in
                    old.map { Change(key: $0, old: $1, new: state.entries[$0]) }
                }) {
                    defer { isFirst = false }
                    if isFirst || !changes.isEmpty { return changes }
                }
                return nil
            }
        }
    }

    // MARK: writing

    /// Adds a learned entry. Skips the write if the ensemble confirms that this process's identical
    /// entry is still the key's newest.
    ///
    /// - Throws: `.connectionLost` while disconnected, because the entry could not be ordered
    ///   relative to entries that other processes learn meanwhile. `.invalidArgument` for text with
    ///   a comma or slash.
    public func put(_ key: Key, _ value: Value) async throws {
        let prefix = try MapEntry.prefix(key, value)
        try await zk.exclusively(on: path / key.description) {
            guard zk.state.isConnected else { throw ClientError(.connectionLost, operation: "put") }
            if let entry = own.withLock({ $0[key]?.last }), entry.value == value,
                try await isNewest(entry)
            {
                return
            }
            // Shielded, so that the entry is recorded for cleanup even if the task is cancelled.
            try await shielded { [self] in try await create(prefix) }
        }
        // A newer entry from another process may already have arrived.
        removeOutdated([key])
    }

    /// Whether the entry is its key's newest. The replica may lag, so the replica is trusted only
    /// if it has seen every sequence number that the leader has assigned.
    private func isNewest(_ entry: MapEntry<Key, Value>) async throws(ClientError) -> Bool {
        try await zk.sync(path)
        let stats = try await zk.stats(of: [path, path / entry.name])
        guard let next = stats[0]?.childCreations, stats[1] != nil else { return false }
        return next == Int(entry.number) + 1
            || rows.withLock {
                $0.nextNumber == next && $0.newestNumber(of: entry.key) == entry.number
            }
    }

    private func create(_ prefix: String) async throws {
        let name = try await zk.recipeNodes.addUnique { () throws(ClientError) in
            do throws(ClientError) {
                return try await zk.withParents(of: path / prefix, .persistent) {
                    () throws(ClientError) in
                    try await zk.create(path / prefix, mode: .ephemeralSequential)
                }.path
            } catch {
                let found = error.outcome == .unknown ? try await findOwn(prefix) : nil
                guard let found else { throw ClientError(error.code, operation: "put", path: path) }
                return path / found
            }
        }.lastComponent
        guard let entry = MapEntry<Key, Value>(name), entry.isLearned else {
            try await zk.release(path / name, czxid: nil)
            throw RecipeError.numbersExhausted(path)
        }
        own.withLock { $0[entry.key, default: []].append(entry) }
    }

    /// Finds the entry that a create added although its reply was lost: an ephemeral node of this
    /// session that has the prefix and is not yet in `own`.
    private func findOwn(_ prefix: String) async throws(ClientError) -> String? {
        let names = try await zk.retrying(.background) { () throws(ClientError) in
            try await zk.sync(path)
            return try await zk.getEphemerals(prefix: path / prefix)
        }.map(\.lastComponent)
        let known = own.withLock { Set($0.values.joined().map(\.name)) }
        return names.first { !known.contains($0) }
    }

    /// Removes an entry that this process has learned. An older value from another process may
    /// become visible.
    ///
    /// - `value`: removes the entry only if it has this value; nil matches any value.
    /// - Returns: the removed value; nil if the entry does not belong to this process.
    @discardableResult
    public func remove(_ key: Key, ifValue value: Value? = nil) async throws(ClientError) -> Value?
    {
        let entries = own.withLock { $0[key] ?? [] }.filter { value == nil || $0.value == value }
        for entry in entries {
            try await zk.release(path / entry.name, czxid: nil)
            forget(entry)
        }
        return entries.max { $0.number < $1.number }?.value
    }

    /// Adds an entry that outlives all sessions, and replaces the key's earlier persistent entries.
    public func putPersistent(_ key: Key, _ value: Value) async throws {
        let name = try MapEntry.prefix(key, value) + MapEntry<Key, Value>.persistentNumber
        try await zk.make(path, .persistent)
        try await changePersistent(key) { multi, existing in
            if !existing.contains(name) { multi.create(path / name) }
            for other in existing where other != name { multi.delete(path / other) }
        }
    }

    /// Removes a persistent entry, if it exists.
    public func removePersistent(_ key: Key) async throws {
        try await changePersistent(key) { multi, existing in
            for name in existing { multi.delete(path / name) }
        }
    }

    private func changePersistent(
        _ key: Key, _ change: (inout Multi, _ existing: [String]) -> Void
    ) async throws(ClientError) {
        try await zk.serialized(on: path / key.description) { () throws(ClientError) in
            try await zk.retrying(conflicts: [.noNode, .nodeExists]) { () throws(ClientError) in
                try await zk.sync(path)
                let listing = try await zk.readIfExists(.getChildren(path), scope: .request)
                let existing = (listing ?? []).filter {
                    let entry = MapEntry<Key, Value>($0)
                    return entry?.key == key && entry?.isLearned == false
                }
                var multi = Multi()
                change(&multi, existing)
                if multi.isEmpty { return }
                if listing == nil { try await zk.make(path, .persistent) }
                try await zk.multi(multi)
            }
        }
    }

    // MARK: replication

    private func store(_ changes: [NameCopy.Change], of names: NameCopy) {
        for case .removed(let name) in changes {
            if let entry = MapEntry<Key, Value>(name) { forget(entry) }
        }
        let changed = rows.withLock { rows in
            let keys = rows.apply(changes)
            if names.hasReloaded { rows.nextNumber = names.listed?.childCreations ?? 0 }
            return keys.map { (key: $0, value: rows.value(of: $0)) }
        }
        replica.apply(changed)
        removeOutdated(names.hasReloaded ? own.withLock { Array($0.keys) } : changed.map(\.key))
    }

    /// Deletes this process's entries for these keys if newer entries have replaced them. Each
    /// process deletes only its own entries.
    private func removeOutdated(_ keys: [Key]) {
        let newest = rows.withLock { rows in keys.map { ($0, rows.newestNumber(of: $0) ?? -1) } }
        let outdated = own.withLock { own in
            newest.flatMap { key, number in (own[key] ?? []).filter { $0.number < number } }
        }
        // If the connection is lost, the reload after reconnecting retries these deletes.
        for entry in outdated { _ = zk.submit(.delete(path / entry.name)) }
    }

    private func forget(_ entry: MapEntry<Key, Value>) {
        zk.recipeNodes.remove(path / entry.name, czxid: nil)
        own.withLock { own in
            own[entry.key]?.removeAll { $0 == entry }
            if own[entry.key]?.isEmpty == true { own[entry.key] = nil }
        }
    }
}
