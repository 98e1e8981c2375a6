import AviaryClient
import DequeModule

/// The sorted items of a queue at its last listing, so that a consumer need not list the children
/// for every item.
struct QueueBacklog: Sendable {
    /// Reading an item that has already been deleted costs about as much as listing this many
    /// names.
    private static let namesPerRead = 100

    private(set) var items: Deque<Path> = []
    /// The parent's stat at the listing.
    private(set) var listed: Stat?
    /// Whether items have priorities, so that a newer item can sort before the listed items.
    private(set) var hasPriorities = false

    /// How many reads of already deleted items to tolerate before listing the children again
    /// becomes cheaper.
    var missLimit: Int { 2 + items.count / Self.namesPerRead }

    /// Loads a listing, unless another task has already loaded a later one.
    mutating func load(_ children: NodeChildren, of path: Path, layout: QueueLayout) {
        if let listed, listed.pzxid > children.stat.pzxid { return }
        let names = children.names.filter { $0.hasPrefix(layout.prefix) }
        let plainLength = layout.prefix.utf8.count + "\(Int32.max)".count
        items = Deque(names.map { path / $0 }.sorted())
        listed = children.stat
        hasPriorities = names.contains { $0.utf8.count != plainLength }
    }

    func item(at index: Int) -> Path? { index < items.count ? items[index] : nil }

    mutating func remove(_ item: Path) {
        if let index = items.firstIndex(of: item) { items.remove(at: index) }
    }
}
