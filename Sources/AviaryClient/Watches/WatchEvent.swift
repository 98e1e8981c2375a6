public import AviaryWire

/// A notification from a watch.
public struct WatchEvent: Hashable, Sendable {
    public enum Kind: Hashable, Sendable {
        case created
        case deleted
        case dataChanged
        /// A child was created or deleted. Recursive watches report the child itself instead.
        case childrenChanged
        /// Events before this one may have been missed, because the connection was lost or the
        /// consumer was too slow. Read the watched data again. Only persistent watches deliver
        /// this.
        case resync
    }

    public var kind: Kind
    /// The affected node; for `resync`, the watched path.
    public var path: Path
    /// The zxid of the change, if the server reports it. When consecutive events for the same node
    /// and kind are coalesced, this is the later zxid.
    public var zxid: Zxid?

    public init(kind: Kind, path: Path, zxid: Zxid? = nil) {
        self.kind = kind
        self.path = path
        self.zxid = zxid
    }
}

extension WatchEvent.Kind {
    package init(_ type: WatchEventType) {
        switch type {
        case .nodeCreated: self = .created
        case .nodeDeleted: self = .deleted
        case .nodeDataChanged: self = .dataChanged
        case .nodeChildrenChanged: self = .childrenChanged
        }
    }
}

/// Which events a persistent watch reports.
public enum AddWatchMode: Int32, Hashable, Sendable {
    /// Reports when the node is created or deleted, or its data or children change.
    case persistent = 0
    /// Reports when the node or any node below it is created or deleted, or its data changes.
    case persistentRecursive = 1
}

/// Selects watches in `removeWatches` and `checkWatches`.
public enum WatchKind: Int32, Hashable, Sendable {
    case children = 1
    case data = 2
    case any = 3
    /// Servers before 3.9 support neither this kind nor `persistentRecursive`.
    case persistent = 4
    case persistentRecursive = 5
}
