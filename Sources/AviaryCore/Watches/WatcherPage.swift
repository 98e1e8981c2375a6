import AviaryWire

/// One connection's watches on one path.
struct Watcher: Sendable {
    let slot: UInt32
    var modes: WatchModes
    let tenants: TenantPair
}

/// A few watchers of one path, sorted by slot.
struct WatcherPage: Sendable {
    private(set) var watchers: [Watcher] = []
    /// The union of the watchers' modes, so that an event can skip a page that it does not concern.
    private(set) var modes: WatchModes = []

    var isEmpty: Bool { watchers.isEmpty }

    subscript(slot: UInt32) -> Watcher? {
        get {
            let (index, isPresent) = position(of: slot)
            return isPresent ? watchers[index] : nil
        }
        set {
            let (index, isPresent) = position(of: slot)
            let formerModes = isPresent ? watchers[index].modes : []

            switch (newValue, isPresent) {
            case (let watcher?, true): watchers[index] = watcher
            case (let watcher?, false): watchers.insert(watcher, at: index)
            case (nil, true): watchers.remove(at: index)
            case (nil, false): break
            }

            let newModes = newValue?.modes ?? []
            modes.formUnion(newModes)
            modes.subtract(unused(among: formerModes.subtracting(newModes)))
        }
    }

    /// Takes modes away from all watchers, and drops the watchers that have no other.
    ///
    /// - Parameter willChange: called with each watcher that has one of the modes.
    mutating func remove(_ removed: WatchModes, willChange: (Watcher) -> Void) {
        if modes.isDisjoint(with: removed) { return }

        // A span spares each move the array's checks, which take more than the move itself.
        var span = watchers.mutableSpan
        var keptCount = 0
        for index in span.indices {
            var watcher = span[index]
            if !watcher.modes.isDisjoint(with: removed) { willChange(watcher) }
            watcher.modes.subtract(removed)
            span[keptCount] = watcher
            if !watcher.modes.isEmpty { keptCount += 1 }
        }
        watchers.removeLast(watchers.count - keptCount)
        modes.subtract(removed)

        // The dropped watchers are no longer charged, so their memory has to go too.
        let isMostlySpare = watchers.count <= watchers.capacity / 4
        if isMostlySpare { watchers = watchers.map(\.self) }
    }

    /// The candidates that no watcher has.
    private func unused(among candidates: WatchModes) -> WatchModes {
        var unused = candidates
        for watcher in watchers {
            if unused.isEmpty { break }
            unused.subtract(watcher.modes)
        }
        return unused
    }

    private func position(of slot: UInt32) -> (index: Int, isPresent: Bool) {
        let index = watchers.partitioningIndex { $0.slot >= slot }
        return (index, index < watchers.count && watchers[index].slot == slot)
    }
}
