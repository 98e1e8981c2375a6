/// One connection's watches on one path.
struct Watcher: Sendable {
    let slot: UInt32
    var modes: WatchModes
    let tenants: TenantPair
}

/// The watchers of one path, sorted by slot. A long list is divided into pages, so that the cost of
/// a change does not grow with the number of watchers.
struct WatcherList: Sendable {
    private static let slotsPerPage = 256

    /// All watchers, until they fill a page. Most paths have very few.
    private(set) var few: [Watcher] = []
    /// After that, the watchers by `slot / slotsPerPage`. The last page is never empty.
    private var pages: [[Watcher]] = []

    var isEmpty: Bool { few.isEmpty && pages.isEmpty }
    var all: [Watcher] { pages.isEmpty ? few : Array(pages.joined()) }

    subscript(slot: UInt32) -> Watcher? {
        get {
            let page = Int(slot) / Self.slotsPerPage
            let watchers = page < pages.count ? pages[page] : few
            let index = Self.position(of: slot, in: watchers)
            return index < watchers.count && watchers[index].slot == slot ? watchers[index] : nil
        }
        set {
            if pages.isEmpty, few.count < Self.slotsPerPage {
                return Self.store(newValue, for: slot, in: &few)
            }
            for watcher in exchange(&few, with: []) { storeInPage(watcher, for: watcher.slot) }
            storeInPage(newValue, for: slot)
        }
    }

    private mutating func storeInPage(_ watcher: Watcher?, for slot: UInt32) {
        let page = Int(slot) / Self.slotsPerPage
        while pages.count <= page { pages.append([]) }
        Self.store(watcher, for: slot, in: &pages[page])
        if pages[page].isEmpty { pages[page] = [] }
        while pages.last?.isEmpty == true { pages.removeLast() }
    }

    private static func store(_ watcher: Watcher?, for slot: UInt32, in watchers: inout [Watcher]) {
        let index = position(of: slot, in: watchers)
        switch (watcher, index < watchers.count && watchers[index].slot == slot) {
        case (let watcher?, true): watchers[index] = watcher
        case (let watcher?, false): watchers.insert(watcher, at: index)
        case (nil, true): watchers.remove(at: index)
        case (nil, false): break
        }
    }

    private static func position(of slot: UInt32, in watchers: [Watcher]) -> Int {
        var (low, high) = (0, watchers.count)
        while low < high {
            let middle = (low + high) / 2
            if watchers[middle].slot < slot { low = middle + 1 } else { high = middle }
        }
        return low
    }
}
