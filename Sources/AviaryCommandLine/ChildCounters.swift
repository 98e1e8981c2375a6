package import AviaryClient
import AviaryText

/// Advances the sequence counters of parents after their children have been copied from another
/// tree, so that new sequential nodes do not collide with the copies.
///
/// A sequential node's number is how many nodes were ever created below its parent. No request sets
/// that count: the count grows by one with each node that is created, even if the node is deleted
/// at once.
package struct ChildCounters: Sendable {
    /// An error from the create and delete requests that advance a counter.
    package struct Failure: Error {
        package let parent: Path
        package let steps: Int
        package let cause: ClientError
    }

    /// The maximum number of steps for all parents together. A step advances a counter by creating
    /// and deleting one child. More steps would take many minutes and fill the servers' logs.
    private static let maximumSteps: Int64 = 10_000_000
    /// The size limit of one request, well below the servers' default limit of 1 MB.
    private static let requestByteCount = 64 << 10
    /// The request size limit when there are few steps, or the server has a very low
    /// `jute.maxbuffer`.
    private static let smallRequestByteCount = 1 << 10
    /// Up to this many steps, larger requests save too little time to justify probing the server's
    /// request size limit.
    private static let fewSteps: Int64 = 1000
    /// The maximum number of requests in flight.
    private static let window = 16

    private var wanted: [Path: Int64] = [:]
    /// The counters that the source has recorded.
    private var recorded: [Path: Int64] = [:]
    /// For the other parents, the counters that their children's names suggest.
    private var guessed: [Path: [Int64]] = [:]

    package init() {}

    /// Adds a node. Add parents before their children.
    ///
    /// - Parameter createdChildren: the original's count of children ever created; 0 if it is unknown.
    package mutating func add(_ path: Path, createdChildren: Int64, isContainer: Bool) {
        if createdChildren > 0 { recorded[path] = createdChildren }
        // A container's counter is restored only along with a child: advancing it creates a
        // temporary child, and the server deletes an empty container once it has had one.
        if !isContainer { want(createdChildren, below: path) }
        guard let parent = path.parent else { return }
        let count = recorded[parent]
        want(count ?? 0, below: parent)
        if count == nil, let number = path.sequenceNumber {
            guessed[parent, default: []].append(number + 1)
        }
    }

    private mutating func want(_ count: Int64, below parent: Path) {
        if count > 0 { wanted[parent] = max(count, wanted[parent] ?? 0) }
    }

    /// The counter advances that still have to be applied.
    package struct Plan: Sendable {
        fileprivate(set) var advances: [(parent: Path, steps: Int)] = []
        fileprivate var requestByteCount = ChildCounters.smallRequestByteCount
        /// One line for each parent whose counter is advanced.
        package fileprivate(set) var notes: [String] = []

        fileprivate private(set) var totalSteps = 0

        fileprivate mutating func advance(_ parent: Path, from current: Int64, to wanted: Int64) {
            guard wanted > current else { return }
            let steps = Int(wanted - current)
            advances.append((parent, steps))
            totalSteps += steps
            notes.append(
                "Advancing the sequence counter of \(parent.shown) to \(wanted) creates and "
                    + "deletes \(Words.count(steps, "temporary node")); --skip-counters omits that")
        }

        /// Takes the highest guess within the limit. A name may end in ten digits for other reasons.
        fileprivate mutating func advance(
            _ parent: Path, from current: Int64, toOneOf guesses: [Int64]
        ) {
            let limit = current + max(0, ChildCounters.maximumSteps - Int64(totalSteps))
            advance(parent, from: current, to: guesses.filter { $0 <= limit }.max() ?? 0)
            guard let highest = guesses.max(), highest > limit else { return }
            notes.append(
                "warning: a name below \(parent.shown) ends in \(highest - 1), but its counter is skipped, since the limit "
                    + "is \(ChildCounters.maximumSteps) steps; if that is a sequential node, new ones will get lower numbers"
            )
        }

        /// Advances the counters. Call this once the nodes exist. Shows progress on a terminal.
        package func apply(_ zk: ZooKeeper) async throws(Failure) {
            let progress = Progress()
            defer { progress.finish() }
            var left = totalSteps
            for (parent, steps) in advances {
                do throws(ClientError) {
                    try await ChildCounters.advance(
                        parent, by: steps, requestByteCount: requestByteCount, zk
                    ) { count in
                        left -= count
                        progress.show("advancing sequence counters: \(left) steps left")
                    }
                } catch {
                    throw Failure(parent: parent, steps: steps, cause: error)
                }
            }
        }
    }

    /// Reads the live counters, and changes nothing.
    ///
    /// - Parameter created: the nodes that will be created first, each of which advances its parent's
    ///   counter by one.
    /// - Throws: `WriteDryRun.Refusal` if the recorded counters take more than `maximumSteps`, or `ClientError`.
    package func plan(afterCreating created: [Path], _ zk: ZooKeeper) async throws -> Plan {
        let newChildren = Dictionary(
            created.compactMap { $0 == .root ? nil : $0.parent.map { ($0, Int64(1)) } },
            uniquingKeysWith: +)
        let new = Set(created)
        var plan = Plan()
        // Guesses get only the steps that the recorded counters leave.
        var parents = (wanted.keys.sorted() + guessed.keys.filter { wanted[$0] == nil }.sorted())[
            ...]
        while !parents.isEmpty {
            let batch = parents.prefix(Self.window).map { ($0, zk.submit(.exists($0))) }
            parents = parents.dropFirst(batch.count)
            for (parent, stat) in batch {
                guard
                    let live = try await stat.value?.createdChildren
                        ?? (new.contains(parent) ? 0 : nil)
                else { continue }
                let current = live + (newChildren[parent] ?? 0)
                if let wanted = wanted[parent] {
                    plan.advance(parent, from: current, to: wanted)
                } else {
                    plan.advance(parent, from: current, toOneOf: guessed[parent] ?? [])
                }
            }
        }
        let total = plan.totalSteps
        if total > Self.maximumSteps, let most = plan.advances.max(by: { $0.steps < $1.steps }) {
            throw WriteDryRun.Refusal(
                path: most.parent,
                problem:
                    "the sequence counters cannot be restored: that takes \(total) steps, \(most.steps) of them "
                    + "for \(most.parent.shown), and the limit is \(Self.maximumSteps). --skip-counters copies "
                    + "the nodes without their counters, but new sequential nodes then reuse old numbers, "
                    + "which makes applications such as ClickHouse lose data",
                cause: nil)
        }
        if total > Self.fewSteps,
            try await zk.acceptsRequest(byteCount: Self.requestByteCount)
        {
            plan.requestByteCount = Self.requestByteCount
        }
        return plan
    }

    /// A child path with the shortest unused name, since each step writes the path to the
    /// transaction log twice. The node is created and deleted in one multi, so no reader ever sees
    /// it.
    private static func temporaryChild(of parent: Path, _ zk: ZooKeeper) async throws(ClientError)
        -> Path
    {
        var name = "~"
        while try await zk.submit(.exists(parent / name)).value != nil { name += "~" }
        return parent / name
    }

    private static func advance(
        _ parent: Path, by steps: Int, requestByteCount: Int, _ zk: ZooKeeper,
        submitted: (Int) -> Void
    ) async throws(ClientError) {
        let child = try await temporaryChild(of: parent, zk)
        let pathByteCount = child.bytes.count + (zk.chroot?.bytes.count ?? 0)
        let perRequest = max(1, requestByteCount / (2 * pathByteCount + 100))
        var left = steps
        var pending: ArraySlice<Pending<MultiResults>> = []
        while left > 0 {
            let count = min(left, perRequest)
            left -= count
            var multi = Multi()
            for _ in 0..<count {
                multi.create(child, nil, acl: ACL.openToAll)
                multi.delete(child)
            }
            pending.append(zk.submit(.multi(multi)))
            submitted(count)
            if pending.count == Self.window { _ = try await pending.removeFirst().value }
        }
        for answer in pending { _ = try await answer.value }
    }
}

extension Stat {
    /// The number of children ever created. The `cversion` that clients see is twice that, minus
    /// the current number of children.
    package var createdChildren: Int64 { Int64(UInt32(bitPattern: cversion &+ numChildren) / 2) }
}

extension Path {
    /// The ten digits that the name of a sequential node ends with; nil if there are more or fewer
    /// digits.
    fileprivate var sequenceNumber: Int64? {
        let digits = name.reversed().prefix { (UInt8(ascii: "0")...UInt8(ascii: "9")).contains($0) }
        guard digits.count == 10 else { return nil }
        let number = digits.reversed().reduce(Int64(0)) { $0 * 10 + Int64($1 - UInt8(ascii: "0")) }
        return number < Int64(Int32.max) ? number : nil
    }
}
