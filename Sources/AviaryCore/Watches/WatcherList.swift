/// The watchers of one path, sorted by slot. A long list is divided into pages, so that neither a
/// change nor an event visits all of its watchers.
struct WatcherList: Sendable {
    static let slotsPerPage = 256

    /// The watchers by `slot / slotsPerPage`, once `few` is full. The last page is never empty.
    private var pages: [WatcherPage] = []
    /// All watchers, until they fill a page. Most paths have very few. This field is the last, so
    /// that the table's entry can use its padding.
    private(set) var few = WatcherPage()

    var isEmpty: Bool { few.isEmpty && pages.isEmpty }
    var all: [Watcher] { pages.isEmpty ? few.watchers : pages.flatMap(\.watchers) }

    subscript(slot: UInt32) -> Watcher? {
        get {
            let page = Int(slot) / Self.slotsPerPage
            return page < pages.count ? pages[page][slot] : few[slot]
        }
        set {
            if pages.isEmpty, few.watchers.count < Self.slotsPerPage {
                few[slot] = newValue
                return
            }

            for watcher in exchange(&few, with: WatcherPage()).watchers {
                storeInPage(watcher, for: watcher.slot)
            }
            storeInPage(newValue, for: slot)
        }
    }

    /// Whether any watcher has one of these modes.
    func hasWatcher(of modes: WatchModes) -> Bool {
        !few.modes.isDisjoint(with: modes)
            || pages.indices.contains { !pages[$0].modes.isDisjoint(with: modes) }
    }

    /// Appends the slots of the watchers that have one of these modes.
    func collect(_ modes: WatchModes, into slots: inout [UInt32]) {
        forEachPage(with: modes) { page in
            for watcher in page.watchers where !watcher.modes.isDisjoint(with: modes) {
                slots.append(watcher.slot)
            }
        }
    }

    /// Visits the pages in which a watcher has one of these modes.
    @inline(__always)
    func forEachPage(with modes: WatchModes, _ body: (WatcherPage) -> Void) {
        if !few.modes.isDisjoint(with: modes) { body(few) }
        for index in pages.indices where !pages[index].modes.isDisjoint(with: modes) {
            body(pages[index])
        }
    }

    /// Takes modes away from all watchers, and drops the watchers that have no other.
    ///
    /// - Parameter willChange: called with each watcher that has one of the modes.
    mutating func remove(_ modes: WatchModes, willChange: (Watcher) -> Void) {
        if pages.isEmpty { return few.remove(modes, willChange: willChange) }

        var count = 0
        for index in pages.indices {
            pages[index].remove(modes, willChange: willChange)
            count += pages[index].watchers.count
        }
        dropEmptyEnd()

        // Leave room, or one watch that is set and fired in turn could divide the list each time.
        guard count <= Self.slotsPerPage / 2 else { return }
        for page in exchange(&pages, with: []) {
            for watcher in page.watchers { few[watcher.slot] = watcher }
        }
    }

    private mutating func storeInPage(_ watcher: Watcher?, for slot: UInt32) {
        let page = Int(slot) / Self.slotsPerPage
        while pages.count <= page { pages.append(WatcherPage()) }

        pages[page][slot] = watcher
        if pages[page].isEmpty { pages[page] = WatcherPage() }
        dropEmptyEnd()
    }

    private mutating func dropEmptyEnd() {
        while pages.last?.isEmpty == true { pages.removeLast() }
    }
}
