import AviaryWire

/// The kinds of watch that a connection has on a path; it may have several at once.
package struct WatchModes: OptionSet, Hashable, Sendable {
    package let rawValue: UInt8

    package init(rawValue: UInt8) {
        self.rawValue = rawValue
    }

    /// A one-time watch set by getData or exists.
    package static let data = WatchModes(rawValue: 1)
    /// A one-time watch set by getChildren.
    package static let child = WatchModes(rawValue: 2)
    package static let persistent = WatchModes(rawValue: 4)
    package static let persistentRecursive = WatchModes(rawValue: 8)
    package static let all: WatchModes = [.data, .child, .persistent, .persistentRecursive]

    /// The watches that Apache keeps in its data watch table, which is the only table that it
    /// reports.
    static var coveringData: WatchModes { [.data, .persistent, .persistentRecursive] }

    package var coversData: Bool { !isDisjoint(with: .coveringData) }
}

/// The counts for `wchs`: only watches on data, with each persistent watch counted once.
package struct WatchSummary: Hashable, Sendable {
    package var connections = 0
    package var paths = 0
    package var watches = 0
}

/// The watches of all connections.
///
/// Source: DataTree's two WatchManagers, ZooKeeper 3.9.5, which are merged into one table here.
package struct WatchTable: Sendable {
    private struct WatchedPath: Sendable {
        let path: [UInt8]
        var watchers = WatcherList()
        let hash: UInt32

        static let vacant = WatchedPath(path: [], hash: 0)
    }

    private var paths = ChunkedArray<WatchedPath>()
    private var freeList = FreeList()
    private var index = HashIndex()
    private let hasher: ByteHasher
    private var recursiveCount = 0
    /// The number of recursive watches at each path depth.
    private var recursiveCounts: [Int] = []
    /// The number of watches as Apache counts them: a persistent watch is in both of its tables.
    package private(set) var count = 0
    package private(set) var summary = WatchSummary()
    /// The number of data watches of each connection, by slot; used to maintain `summary`.
    private var dataCounts: [Int32] = []
    private(set) var tenantCounts = TenantWatchCounts()
    private(set) var memory = WatchMemory()

    init(hashSeed: UInt64) {
        hasher = ByteHasher(seed: hashSeed)
    }

    package var isEmpty: Bool { index.count == 0 }

    // MARK: Setting and removing

    /// - Returns: the path's id if the connection did not watch it before. Pass it to `removeAll`
    ///   when the connection ends.
    mutating func add(
        _ modes: WatchModes, at path: RawSpan, slot: UInt32, tenants: TenantPair = .none
    ) -> UInt32? {
        let number = numberOrNew(path)
        if let known = paths[Int(number)].watchers[slot] {
            change(known, at: number, to: known.modes.union(modes))
            return nil
        }
        tenantCounts.add(1, to: tenants)
        change(Watcher(slot: slot, modes: [], tenants: tenants), at: number, to: modes)
        return number
    }

    /// The kinds of watch that a connection has at a path.
    func modes(at path: RawSpan, slot: UInt32) -> WatchModes {
        find(path).flatMap { paths[Int($0)].watchers[slot]?.modes } ?? []
    }

    mutating func remove(_ modes: WatchModes, at path: RawSpan, slot: UInt32) {
        guard let number = find(path) else { return }
        remove(modes, number: number, slot: slot)
    }

    /// Ends every watch of a connection.
    ///
    /// - Parameter numbers: the path ids that `add` returned for the connection; some may be stale.
    mutating func removeAll(of slot: UInt32, numbers: ArraySlice<UInt32>) {
        for number in numbers where number < paths.count {
            remove(.all, number: number, slot: slot)
        }
    }

    /// Whether this connection still has a watch on the path id that `add` returned.
    func isLive(_ number: UInt32, slot: UInt32) -> Bool {
        number < paths.count && paths[Int(number)].watchers[slot] != nil
    }

    // MARK: Firing

    /// Collects the connections to notify of a change, without duplicates, and removes the one-time
    /// watches that fire.
    mutating func fire(
        _ type: WatchEventType, at path: RawSpan, into slots: inout [UInt32]
    ) {
        if isEmpty { return }
        let (modes, spent) = Self.modes(for: type)
        if let number = find(path) {
            let before = slots.count
            paths[Int(number)].watchers.collect(modes, into: &slots)
            if slots.count > before { removeFromAllWatchers(spent, number: number) }
        }
        if recursiveCount > 0 && type != .nodeChildrenChanged {
            collectRecursive(above: path, into: &slots)
        }
    }

    /// The watch modes that an event triggers, and the one-time modes among them, which it removes.
    private static func modes(for type: WatchEventType) -> (WatchModes, spent: WatchModes) {
        switch type {
        case .nodeCreated, .nodeDataChanged:
            ([.data, .persistent, .persistentRecursive], spent: .data)
        case .nodeDeleted: (.all, spent: [.data, .child])
        case .nodeChildrenChanged: ([.child, .persistent], spent: .child)
        }
    }

    private mutating func removeFromAllWatchers(_ spent: WatchModes, number: UInt32) {
        guard paths[Int(number)].watchers.hasWatcher(of: spent) else { return }
        countPath(number, sign: -1)

        // The list is moved out, because the counts are changed while it is.
        var watchers = exchange(&paths[Int(number)].watchers, with: WatcherList())
        watchers.remove(spent) { recount($0, to: $0.modes.subtracting(spent)) }
        if watchers.isEmpty { return vacate(number) }

        paths[Int(number)].watchers = watchers
        countPath(number, sign: 1)
    }

    private func collectRecursive(above path: RawSpan, into slots: inout [UInt32]) {
        let own = slots.count
        var sources = own == 0 ? 0 : 1
        var depth = Self.depth(of: path)
        var end = path.byteCount
        while end > 1 {
            repeat { end -= 1 } while end > 0 && path.byte(at: end) != UInt8(ascii: "/")
            depth -= 1
            // Skip depths without recursive watches: a path may be very deep.
            guard depth < recursiveCounts.count, recursiveCounts[depth] > 0,
                let number = find(path.extracting(first: max(end, 1)))
            else { continue }
            let before = slots.count
            paths[Int(number)].watchers.collect(.persistentRecursive, into: &slots)
            if slots.count > before { sources += 1 }
        }
        if sources > 1 { Self.removeRepetition(&slots) }
    }

    private static func removeRepetition(_ slots: inout [UInt32]) {
        slots.sort()
        var kept = 1
        for index in 1..<slots.count where slots[index] != slots[kept - 1] {
            slots[kept] = slots[index]
            kept += 1
        }
        slots.removeLast(slots.count - kept)
    }

    private mutating func countRecursive(_ path: RawSpan, by change: Int) {
        let depth = Self.depth(of: path)
        while recursiveCounts.count <= depth { recursiveCounts.append(0) }
        recursiveCounts[depth] += change
        recursiveCount += change
    }

    /// The number of components: 0 for the root.
    private static func depth(of path: RawSpan) -> Int {
        if path.byteCount <= 1 { return 0 }
        var depth = 0
        for offset in 0..<path.byteCount where path.byte(at: offset) == UInt8(ascii: "/") {
            depth += 1
        }
        return depth
    }

    // MARK: Views

    /// The slots of connections with a watch on this path, or a recursive watch above it.
    func watchers(of path: RawSpan) -> [UInt32] {
        var slots = find(path).map { paths[Int($0)].watchers.all.map(\.slot) } ?? []
        collectRecursive(above: path, into: &slots)
        return slots
    }

    /// Lists the watched paths from a position on, until about `count` watches are listed.
    ///
    /// - Returns: the next position; nil at the end.
    func forEachPath(from start: Int, count: Int, _ body: (Path, [(UInt32, WatchModes)]) -> Void)
        -> Int?
    {
        var (position, budget) = (start, count)
        while position < paths.count, budget > 0 {
            let (path, watchers) = (paths[position].path, paths[position].watchers.all)
            position += 1
            budget -= 1 + watchers.count
            if watchers.isEmpty { continue }
            body(Path(path), watchers.map { ($0.slot, $0.modes) })
        }
        return position < paths.count ? position : nil
    }

    /// Charges about `count` watches to the tenants of their paths and connections.
    ///
    /// - Returns: the position to continue from; nil at the end.
    mutating func reassign(
        from start: Int, count: Int, _ subtrees: SubtreeTenants,
        pairOfSlot: (UInt32, _ subtree: Tenant.ID?) -> TenantPair
    ) -> Int? {
        var (position, budget) = (start, count)
        while position < paths.count, budget > 0 {
            let (path, watchers) = (paths[position].path, paths[position].watchers.all)
            let subtree = watchers.isEmpty ? nil : subtrees[path.raw]
            for watcher in watchers {
                let pair = pairOfSlot(watcher.slot, subtree)
                if pair == watcher.tenants { continue }
                tenantCounts.add(-1, to: watcher.tenants)
                tenantCounts.add(1, to: pair)
                paths[position].watchers[watcher.slot] = Watcher(
                    slot: watcher.slot, modes: watcher.modes, tenants: pair)
            }
            position += 1
            budget -= 1 + watchers.count
        }
        return position < paths.count ? position : nil
    }

    // MARK: Internals

    private func find(_ path: RawSpan) -> UInt32? { find(path, hash: hasher.hash(path)) }

    private func find(_ path: RawSpan, hash: UInt32) -> UInt32? {
        index.find(hash: hash) { number in
            let watched = paths[Int(number)].path
            return watched.raw.isEqual(to: path)
        }
    }

    private mutating func numberOrNew(_ path: RawSpan) -> UInt32 {
        let hash = hasher.hash(path)
        if let number = find(path, hash: hash) { return number }

        let entry = WatchedPath(path: [UInt8](copying: path), hash: hash)
        let number: UInt32
        if let free = freeList.take(below: paths.count) {
            number = free
            paths[Int(number)] = entry
        } else {
            number = UInt32(paths.count)
            paths.append(entry)
        }
        index.insert(hash: hash, number)
        return number
    }

    private mutating func vacate(_ number: UInt32) {
        index.remove(hash: paths[Int(number)].hash, number)
        paths[Int(number)] = .vacant
        paths.cutEnd { $0.watchers.isEmpty }
        freeList.add(number, below: paths.count)
    }

    private mutating func remove(_ modes: WatchModes, number: UInt32, slot: UInt32) {
        guard let known = paths[Int(number)].watchers[slot] else { return }
        change(known, at: number, to: known.modes.subtracting(modes))
        if paths[Int(number)].watchers.isEmpty { vacate(number) }
    }

    private mutating func change(_ watcher: Watcher, at number: UInt32, to modes: WatchModes) {
        recount(watcher, to: modes)

        let isRecursive = modes.contains(.persistentRecursive)
        if isRecursive != watcher.modes.contains(.persistentRecursive) {
            let path = paths[Int(number)].path
            countRecursive(path.raw, by: isRecursive ? 1 : -1)
        }

        var changed = watcher
        changed.modes = modes
        countPath(number, sign: -1)
        paths[Int(number)].watchers[watcher.slot] = modes.isEmpty ? nil : changed
        countPath(number, sign: 1)
    }

    /// Takes a path out of the totals (-1) before its watchers change, or puts it back (1).
    private mutating func countPath(_ number: UInt32, sign: Int) {
        let watchers = paths[Int(number)].watchers
        memory.charge(pathOfLength: paths[Int(number)].path.count, to: watchers, sign: sign)
        if watchers.hasWatcher(of: .coveringData) { summary.paths += sign }
    }

    /// Updates the totals for a watcher whose modes change.
    private mutating func recount(_ watcher: Watcher, to new: WatchModes) {
        let (slot, old) = (watcher.slot, watcher.modes)
        count += Self.weight(new) - Self.weight(old)
        if old.isEmpty != new.isEmpty { memory.chargeWatch(to: slot, sign: old.isEmpty ? 1 : -1) }
        if new.isEmpty { tenantCounts.add(-1, to: watcher.tenants) }

        guard old.coversData != new.coversData else { return }
        let change: Int32 = new.coversData ? 1 : -1
        // The count that a connection has after gaining its first watch (1) or losing its last (0).
        let edge: Int32 = new.coversData ? 1 : 0
        while dataCounts.count <= slot { dataCounts.append(0) }
        dataCounts[Int(slot)] += change
        summary.watches += Int(change)
        if dataCounts[Int(slot)] == edge { summary.connections += Int(change) }
        if summary.watches == 0, dataCounts.count > Self.dataCountsKept { dataCounts = [] }
    }

    private static let dataCountsKept = Capacity.bytesKept / MemoryLayout<Int32>.stride

    /// How many entries these modes would have in Apache's two tables.
    private static func weight(_ modes: WatchModes) -> Int {
        let inData = modes.coversData ? 1 : 0
        let inChild = modes.isDisjoint(with: [.child, .persistent]) ? 0 : 1
        return inData + inChild
    }
}
