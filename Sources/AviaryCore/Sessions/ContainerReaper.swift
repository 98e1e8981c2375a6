import AviaryWire
import DequeModule

/// Schedules the scans for emptied containers and expired TTL nodes, and rate-limits their
/// deletion.
///
/// Source: ContainerManager, ZooKeeper 3.9.5, which paces single deletes; here they are batched
/// every 100 ms.
struct ContainerReaper: Sendable {
    private let intervalMilliseconds: Int64
    private let perStep: Int
    private let stepMilliseconds: Int64
    private var nextCheck: Int64
    private var nextStep: Int64
    private var queue: Deque<Path> = []

    init(settings: ServerSettings, at now: Now) {
        intervalMilliseconds = settings.containerCheckIntervalMilliseconds
        let minute: Int64 = 60_000
        perStep = max(1, settings.maximumContainersPerMinute / 600)
        stepMilliseconds = max(100, minute / Int64(max(1, settings.maximumContainersPerMinute)))
        nextCheck = now.monotonicMilliseconds + intervalMilliseconds
        nextStep = nextCheck
    }

    /// When the next scan or batch is due, in monotonic milliseconds.
    var deadline: Int64 { queue.isEmpty ? nextCheck : nextStep }

    /// Whether a scan of the tree is due.
    mutating func isCheckDue(at now: Now) -> Bool {
        guard queue.isEmpty, nextCheck <= now.monotonicMilliseconds else { return false }
        nextCheck = now.monotonicMilliseconds + intervalMilliseconds
        nextStep = now.monotonicMilliseconds
        return true
    }

    mutating func add(_ paths: [Path]) { queue.append(contentsOf: paths) }

    /// The next batch to delete, if its nodes still qualify.
    mutating func take(at now: Now) -> [Path] {
        guard !queue.isEmpty, nextStep <= now.monotonicMilliseconds else { return [] }
        nextStep = now.monotonicMilliseconds + stepMilliseconds
        let count = min(perStep, queue.count)
        defer { queue.removeFirst(count) }
        return Array(queue.prefix(count))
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

extension ServerCore {
    /// Scans for reapable nodes, and proposes the next batch of deletes.
    mutating func reap() {
        let time = now.wallMilliseconds
        if reaper.isCheckDue(at: now) {
            let due = tree.reapable.sorted().filter { id in
                tree.state(of: id).isReapable(at: time, settings)
            }
            reaper.add(due.map { tree.path(of: $0) })
        }
        for path in reaper.take(at: now) {
            guard let node = preparer.state(of: path.bytes.raw, in: tree),
                node.isReapable(at: time, settings),
                let parentLength = path.parentLength
            else { continue }
            preparer.recordDelete(
                of: path.bytes.raw, parentLength, node, zxid: lastProposed.next, in: tree)
            propose(.delete(path), as: .deleteContainer, session: .none, xid: 0, for: nil)
        }
    }
}
