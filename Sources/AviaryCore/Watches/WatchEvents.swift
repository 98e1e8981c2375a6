import AviaryWire

/// The watch events of a transaction, in order.
///
/// All paths are in one array, so that nothing is allocated for each.
struct WatchEvents: Sendable {
    struct Event: Sendable {
        let type: WatchEventType
        fileprivate let path: Range<Int>
        /// The node's ACL. A watcher is notified only if it may read the node.
        let acl: ExaminedACL
    }

    /// Whether to record events. False if there are no watches and the console needs no events.
    var areWanted = false
    private(set) var list: [Event] = []
    private var paths: [UInt8] = []

    mutating func add(
        _ type: WatchEventType, at path: RawSpan, acl: @autoclosure () -> ExaminedACL
    ) {
        if !areWanted { return }
        let start = paths.count
        paths.append(path)
        list.append(Event(type: type, path: start..<paths.count, acl: acl()))
    }

    /// - Parameter parentLength: see `RawSpan.parentLength`.
    mutating func add(
        _ type: WatchEventType, atParentOf path: RawSpan, parentLength: Int,
        acl: @autoclosure () -> ExaminedACL
    ) {
        add(type, at: path.extracting(first: max(parentLength, 1)), acl: acl())
    }

    @_lifetime(borrow self)
    func path(of event: Event) -> RawSpan { paths.raw.extracting(event.path) }

    mutating func removeAll() {
        list.removeAllForReuse()
        paths.removeAllForReuse()
    }
}
