import AviaryWire

/// Schedules the scans for emptied containers and expired TTL nodes, and rate-limits their
/// deletion.
///
/// Source: ContainerManager, ZooKeeper 3.9.5, which paces single deletes; here they are batched
/// every 100 ms. A scan walks the node table in slices, and only as fast as nodes may be deleted.
struct ContainerReaper: Sendable {
    /// The limits of one slice: a few milliseconds' work.
    static let slotsPerSlice = 16384
    private static let deletesPerSlice = 512

    private let intervalMilliseconds: Int64
    private let perStep: Int
    private let stepMilliseconds: Int64
    private var nextCheck: Int64
    private var nextStep: Int64
    /// The next slot of the node table; nil between scans.
    private var cursor: Int?
    /// The number of deletes still allowed before `renewAt`.
    private var allowance = 0
    private var renewAt = Int64.min
    /// The zxid of the last proposed delete. Each slice waits until the previous one is committed;
    /// otherwise a single commit could apply all slices at once.
    var barrier = Zxid.zero

    init(settings: ServerSettings, at now: Now) {
        intervalMilliseconds = settings.containerCheckIntervalMilliseconds
        let minute: Int64 = 60_000
        perStep = max(1, settings.maximumContainersPerMinute / 600)
        stepMilliseconds = max(100, minute / Int64(max(1, settings.maximumContainersPerMinute)))
        nextCheck = now.monotonicMilliseconds + intervalMilliseconds
        nextStep = nextCheck
    }

    /// When the next scan or batch is due, in monotonic milliseconds.
    func deadline(applied: Zxid) -> Int64 {
        cursor == nil ? nextCheck : applied < barrier ? .max : nextStep
    }

    /// Scans the next slice, if it is due, and returns the nodes to delete.
    mutating func scan(_ tree: borrowing DataTree, _ settings: ServerSettings, at now: Now)
        -> [Path]
    {
        let time = now.monotonicMilliseconds
        guard deadline(applied: tree.lastProcessedZxid) <= time else { return [] }
        if cursor == nil { (nextCheck, renewAt) = (time + intervalMilliseconds, time) }
        if renewAt <= time { (allowance, renewAt) = (perStep, time + stepMilliseconds) }
        var slot = cursor ?? 0
        let end = tree.reapableCount == 0 ? 0 : tree.nodes.end
        let last = min(end, slot + Self.slotsPerSlice)
        var paths: [Path] = []
        while slot < last, paths.count < min(allowance, Self.deletesPerSlice) {
            let id = NodeID(UInt32(slot))
            slot += 1
            guard tree.nodes.read(id, { $0.owner }) != .none,
                tree.state(of: id).isReapable(at: now.wallMilliseconds, settings)
            else { continue }
            paths.append(tree.path(of: id))
        }
        allowance -= paths.count
        cursor = slot < end ? slot : nil
        nextStep = allowance == 0 ? renewAt : time + 1
        return paths
    }
}

extension NodeState {
    /// Whether the reaper may delete the node.
    ///
    /// - Parameter time: wall clock, milliseconds since 1970.
    func isReapable(at time: Int64, _ settings: ServerSettings) -> Bool {
        guard exists, numChildren == 0 else { return false }
        if stat.owner.isContainer {
            let limit = settings.containerNeverUsedMilliseconds
            return stat.cversion > 0 || (limit > 0 && time - stat.mtime > limit)
        }
        guard settings.extendedTypes, let ttl = stat.owner.ttlMilliseconds else { return false }
        return time - stat.mtime > ttl
    }
}
