public import AviaryClient

/// A node as the cache last read it.
public struct CachedNode: Hashable, Sendable {
    public var path: Path
    public var data: [UInt8]
    public var stat: Stat

    /// The data as UTF-8, with U+FFFD for invalid bytes.
    public var text: String { String(decoding: data, as: UTF8.self) }
}

/// The change to one node between two reads.
public struct CacheChange: Hashable, Sendable {
    public enum Kind: Hashable, Sendable {
        case added
        case removed
        case dataChanged
        /// The node was deleted and created again, perhaps by another session.
        case replaced
    }

    public var path: Path
    /// The node before the change; nil if it did not exist.
    public var old: CachedNode?
    /// The node after the change; nil if it no longer exists.
    public var new: CachedNode?

    public var kind: Kind {
        guard let old else { return .added }
        guard let new else { return .removed }
        return old.stat.czxid == new.stat.czxid ? .dataChanged : .replaced
    }
}
