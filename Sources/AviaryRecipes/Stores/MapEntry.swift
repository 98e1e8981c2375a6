import AviaryClient

/// An entry of a ``ReplicatedMap``, parsed from its node's name.
struct MapEntry<Key: MapText, Value: MapText>: Hashable, Sendable {
    let name: String
    let key: Key
    let value: Value
    let number: Int32

    static var persistentNumber: String { "\(Int32.max)" }
    /// The highest sequence number for a learned entry. It leaves a margin below `Int32.max`, which
    /// marks persistent entries.
    private static var lastNumber: Int32 { .max - (1 << 20) }

    /// Parses a node name. Returns nil if the name is not a valid entry.
    init?(_ name: String) {
        let parts = name.unicodeScalars.split(separator: ",", omittingEmptySubsequences: false).map(
            String.init)
        guard parts.count == 3, let number = Int32(parts[2]), number >= 0,
            number <= Self.lastNumber || number == .max, let key = Key(parts[0]),
            let value = Value(parts[1])
        else { return nil }
        self.name = name
        self.key = key
        self.value = value
        self.number = number
    }

    var isLearned: Bool { number != .max }

    /// The name without its number.
    static func prefix(_ key: Key, _ value: Value) throws(ClientError) -> String {
        let texts = [key.description, value.description]
        guard texts.allSatisfy({ $0.utf8.allSatisfy { $0 != 0x2c && $0 != 0x2f } }) else {
            throw ClientError(
                .invalidArgument, operation: "put",
                detail: "keys and values must not contain a comma or a slash")
        }
        return texts.map { $0 + "," }.joined()
    }
}

/// All entries, by key.
struct MapRows<Key: MapText, Value: MapText>: Sendable {
    private var rows: [Key: [MapEntry<Key, Value>]] = [:]
    /// All learned entries with lower numbers have been applied.
    var nextNumber = 0

    /// - Returns: the keys whose value may have changed.
    mutating func apply(_ changes: [NameCopy.Change]) -> Set<Key> {
        var keys: Set<Key> = []
        for change in changes {
            switch change {
            case .added(let name):
                guard let entry = MapEntry<Key, Value>(name) else { continue }
                if entry.isLearned { nextNumber = Int(entry.number) + 1 }
                rows[entry.key, default: []].append(entry)
                keys.insert(entry.key)
            case .removed(let name):
                guard let entry = MapEntry<Key, Value>(name) else { continue }
                if let index = rows[entry.key]?.firstIndex(of: entry) {
                    rows[entry.key]?.remove(at: index)
                }
                if rows[entry.key]?.isEmpty == true { rows[entry.key] = nil }
                keys.insert(entry.key)
            }
        }
        return keys
    }

    private func newest(of key: Key) -> MapEntry<Key, Value>? {
        rows[key]?.lazy.filter(\.isLearned).max { $0.number < $1.number }
    }

    /// The newest learned value, or else the persistent value. Concurrent writers can leave several
    /// persistent entries, so the choice must be deterministic.
    func value(of key: Key) -> Value? {
        (newest(of: key) ?? rows[key]?.max { $0.name < $1.name })?.value
    }

    /// The sequence number of the key's newest learned entry.
    func newestNumber(of key: Key) -> Int32? { newest(of: key)?.number }
}
