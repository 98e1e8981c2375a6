import AviaryClient

/// The events and node versions that a copy has seen while it was inconsistent.
///
/// Under a steady stream of writes, the latest reads never form a consistent state. However, the
/// state after an earlier transaction is known if every node was read in the version that it had at
/// that point, so the copy can use that state instead.
struct TreeHistory {
    /// The state after one transaction.
    struct Cut {
        var zxid: Zxid
        /// Each node that has events, as of this transaction; nil if the node did not exist then.
        var nodes: [Path: CachedNode?]
        /// The events of later transactions.
        var laterEvents: [WatchEvent]
    }

    private var events: [WatchEvent] = []
    /// Every node version that was read, keyed by path and mzxid.
    private var versions: [Path: [Zxid: CachedNode]] = [:]

    /// Appends events, which must be in order and without gaps.
    mutating func record(_ newEvents: [WatchEvent]) { events += newEvents }

    mutating func record(_ node: CachedNode) {
        versions[node.path, default: [:]][node.stat.mzxid] = node
    }

    /// The newest state that is fully known; nil if there is none, or the server sends no zxids.
    ///
    /// - Parameters:
    ///   - horizon: the newest transaction whose events have all arrived.
    ///   - current: the last version that was read of each node.
    func newestCut(upTo horizon: Zxid, current: [Path: CachedNode]) -> Cut? {
        let zxids = events.compactMap(\.zxid)
        guard zxids.count == events.count else { return nil }
        // A missing key stands for a node whose state is unknown.
        var known: [Path: CachedNode?] = [:]
        var paths: Set<Path> = []
        for (event, zxid) in zip(events, zxids) where paths.insert(event.path).inserted {
            let read =
                [current[event.path]].compactMap { $0 } + (versions[event.path] ?? [:]).values
            let earlier = read.filter { $0.stat.mzxid < zxid }.max { $0.stat.mzxid < $1.stat.mzxid }
            if event.kind == .created || earlier != nil {
                known.updateValue(event.kind == .created ? nil : earlier, forKey: event.path)
            }
        }
        var newest: (index: Int, nodes: [Path: CachedNode?])?
        for (index, event) in events.enumerated() where zxids[index] <= horizon {
            let node = event.kind == .deleted ? nil : versions[event.path]?[zxids[index]]
            if event.kind == .deleted || node != nil {
                known.updateValue(node, forKey: event.path)
            } else {
                known.removeValue(forKey: event.path)
            }
            let endsTransaction = index + 1 == zxids.count || zxids[index + 1] != zxids[index]
            if endsTransaction, known.count == paths.count { newest = (index, known) }
        }
        return newest.map { index, nodes in
            Cut(zxid: zxids[index], nodes: nodes, laterEvents: Array(events[(index + 1)...]))
        }
    }
}
