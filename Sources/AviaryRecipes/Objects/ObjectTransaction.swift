import AviaryClient

/// Changes that are applied together. Create it with ``ObjectStore/transaction(attempts:_:)``.
///
/// A transaction sees its own changes. It commits only if everything that it has read is still
/// unchanged.
public final class ObjectTransaction {
    private struct Entry {
        var type: any StoredObject.Type
        var id: String
        /// The node's version; nil if it did not exist.
        var version: Int32?
        /// The object's current value; nil if it does not exist or was deleted.
        var object: (any StoredObject)?
        var isChanged = false
    }

    private let store: ObjectStore
    private var entries: [Path: Entry] = [:]

    init(_ store: ObjectStore) {
        self.store = store
    }

    /// - Throws: ``ObjectStoreError/missing(type:id:)``, or the client's error.
    public func get<Object: StoredObject>(
        _ type: Object.Type = Object.self, _ id: Object.ID
    ) async throws -> Object {
        guard let object = try await find(type, id.description) as? Object else {
            throw ObjectStoreError.missing(type: type.typeName, id: id.description)
        }
        return object
    }

    /// - Throws: ``ObjectStoreError/exists(type:id:)``, or the errors of ``update(_:)``.
    public func create<Object: StoredObject>(_ object: Object) async throws {
        let id = object.id.description
        _ = try (store.root / Object.typeName).child(validating: id)
        guard try await find(Object.self, id) == nil else {
            throw ObjectStoreError.exists(type: Object.typeName, id: id)
        }
        try await put(object, id, replacing: nil)
    }

    /// - Throws: ``ObjectStoreError/missing(type:id:)``, also if a referenced object is missing;
    ///   ``ObjectStoreError/taken(type:id:)`` if a referenced object already belongs to another
    ///   object.
    public func update<Object: StoredObject>(_ object: Object) async throws {
        let id = object.id.description
        guard let old = try await find(Object.self, id) else {
            throw ObjectStoreError.missing(type: Object.typeName, id: id)
        }
        try await put(object, id, replacing: old)
    }

    /// Deletes an object, and updates or deletes others according to the store's bindings.
    ///
    /// - Throws: ``ObjectStoreError/missing(type:id:)``, ``ObjectStoreError/inUse(type:id:)``.
    public func delete<Object: StoredObject>(
        _ type: Object.Type = Object.self, _ id: Object.ID
    ) async throws {
        guard try await find(type, id.description) != nil else {
            throw ObjectStoreError.missing(type: type.typeName, id: id.description)
        }
        try await remove(type, id.description)
    }

    // MARK: objects and references

    private func find(_ type: any StoredObject.Type, _ id: String) async throws -> (
        any StoredObject
    )? {
        let path = store.path(type, id)
        if let entry = entries[path] { return entry.object }
        let node = try await store.zk.readNodes([path]).first
        let object = try node.map { try type.read($0) }
        entries[path] = Entry(type: type, id: id, version: node?.stat.version, object: object)
        return object
    }

    private func set(_ object: (any StoredObject)?, _ type: any StoredObject.Type, _ id: String) {
        let path = store.path(type, id)
        entries[path]?.object = object
        entries[path]?.isChanged = true
    }

    private func sides(of type: any StoredObject.Type) -> [ObjectBinding.Side] {
        store.sides.filter { $0.near.type.typeName == type.typeName }
    }

    private func put(
        _ object: any StoredObject, _ id: String, replacing old: (any StoredObject)?
    ) async throws {
        let type = Swift.type(of: object)
        set(object, type, id)
        for side in sides(of: type) {
            let before = old.map(side.near.ids) ?? []
            let after = side.near.ids(object)
            let (had, has) = (Set(before), Set(after))
            for other in before where !has.contains(other) {
                try await unlink(side.far, other, id)
            }
            for other in after where !had.contains(other) { try await link(side.far, other, id) }
        }
    }

    private func link(_ end: ObjectBinding.End, _ other: String, _ id: String) async throws {
        guard let object = try await find(end.type, other) else {
            throw ObjectStoreError.missing(type: end.type.typeName, id: other)
        }
        guard let changed = end.adding(object, id) else {
            throw ObjectStoreError.taken(type: end.type.typeName, id: other)
        }
        set(changed, end.type, other)
    }

    private func unlink(_ end: ObjectBinding.End, _ other: String, _ id: String) async throws {
        guard let object = try await find(end.type, other) else { return }
        set(end.removing(object, id), end.type, other)
    }

    private func remove(_ type: any StoredObject.Type, _ id: String) async throws {
        guard let object = try await find(type, id) else { return }
        set(nil, type, id)
        for side in sides(of: type) {
            for other in side.near.ids(object) {
                switch side.onDelete {
                case .clear: try await unlink(side.far, other, id)
                case .cascade: try await remove(side.far.type, other)
                case .refuse:
                    if try await find(side.far.type, other) != nil {
                        throw ObjectStoreError.inUse(type: type.typeName, id: id)
                    }
                }
            }
        }
    }

    // MARK: committing

    /// Whether the objects that were read are known to have changed since.
    func isOutdated() async -> Bool {
        guard !Task.isCancelled, entries.count > 1,
            case .success(let stats) = await outcome(of: {
                try await store.zk.stats(of: Array(entries.keys))
            })
        else { return false }
        return stats.map { $0?.version } != entries.values.map(\.version)
    }

    /// - Returns: false if the transaction must be retried.
    func commit() async throws -> Bool {
        // A reader may have no permission to write, so it looks again for the missing objects.
        let isReadOnly = !entries.values.contains(where: \.isChanged)
        if isReadOnly {
            let absent = entries.filter { $0.value.version == nil }.map(\.key)
            if try await store.zk.stats(of: absent).contains(where: { $0 != nil }) { return false }
        }

        var multi = Multi()
        for (path, entry) in entries.sorted(by: { $0.key < $1.key }) {
            let data = try entry.object.map { try JSON.text(encoding: $0) }
            switch (entry.version, data) {
            case (nil, nil):
                // `check` cannot assert that a node is missing. An id with a slash names no object.
                if isReadOnly || entry.id.utf8.contains(UInt8(ascii: "/")) { break }
                multi.create(path, nil)
                multi.delete(path)
            case (nil, let data?): multi.create(path, data)
            case (let version?, nil): multi.delete(path, version: version)
            case (let version?, let data?):
                if entry.isChanged {
                    multi.setData(path, data, version: version)
                } else {
                    multi.check(path, version: version)
                }
            }
        }
        if multi.isEmpty { return true }
        if try await send(multi) { return true }
        if isReadOnly { return false }

        // The parent node of a new object's type may be missing. If so, create it and try again.
        let created = entries.values.filter { $0.version == nil }
        let types = Set(created.map { $0.type.typeName })
        let missing = try await store.zk.stats(of: types.map { store.root / $0 }).contains(nil)
        if !missing { return false }
        for type in types { try await store.zk.make(store.root / type, .persistent) }
        return try await send(multi)
    }

    private func send(_ multi: Multi) async throws -> Bool {
        let seen = store.zk.lastZxid
        do throws(ClientError) {
            try await store.zk.multi(multi)
            return true
        } catch {
            if error.outcome == .unknown, try await !isKnownNotApplied(error, sentAfter: seen) {
                throw RecipeError.outcomeUnknown(error)
            }
            let isConflict = [.noNode, .nodeExists, .badVersion].contains(error.refusal)
            guard isConflict || Retry(store.zk).isTransient(error) else { throw error }
            return false
        }
    }

    /// Whether a commit whose reply was lost is known not to have been applied. The commit is
    /// atomic, so checking one existing object that it changes is enough. A newly created object is
    /// no evidence, because another client may have deleted it since.
    private func isKnownNotApplied(_ error: ClientError, sentAfter seen: Zxid) async throws -> Bool
    {
        let changed = entries.filter { $0.value.isChanged && $0.value.version != nil }
        guard let (path, entry) = changed.min(by: { $0.key < $1.key }) else { return false }
        let data = try entry.object.map { try JSON.text(encoding: $0) }
        return await store.zk.isKnownNotApplied(
            error, to: path, data, version: entry.version, sentAfter: seen)
    }
}

extension StoredObject {
    fileprivate static func read(_ node: CachedNode) throws(RecipeError) -> any StoredObject {
        try Codec<Self>.json.read(node)
    }
}
