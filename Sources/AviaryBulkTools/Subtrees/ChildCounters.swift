package import AviaryClient
import AviaryCommandLine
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

    private var wanted: [Path: Int64] = [:]
    /// The counters that the source has recorded.
    private var recorded: [Path: Int64] = [:]
    /// For the other parents, the counters that their children's names suggest.
    private var guessed: [Path: [Int64]] = [:]
    /// The parent of the last node, whose entries above are up to date, and whether its counter is recorded.
    private var lastParent: (path: Path, isRecorded: Bool)?

    init() {}

    /// Adds a node. Add parents before their children.
    ///
    /// - Parameter createdChildren: the original's count of children ever created; 0 if it is unknown.
    mutating func add(_ path: Path, createdChildren: Int64, isContainer: Bool) {
        if createdChildren > 0 {
            recorded[path] = createdChildren
            lastParent = nil
        }
        // A container's counter is restored only along with a child: advancing it creates a
        // temporary child, and the server deletes an empty container once it has had one.
        if !isContainer { want(createdChildren, below: path) }
        guard let parent = path.parent else { return }
        if parent != lastParent?.path {
            let count = recorded[parent]
            want(count ?? 0, below: parent)
            lastParent = (parent, count != nil)
        }
        if lastParent?.isRecorded == false, let number = path.sequenceNumber {
            guessed[parent, default: []].append(number + 1)
        }
    }

    private mutating func want(_ count: Int64, below parent: Path) {
        if count > 0 { wanted[parent] = max(count, wanted[parent] ?? 0) }
    }

    /// The counter advances that still have to be applied.
    struct Plan: Sendable {
        fileprivate(set) var advances: [(parent: Path, steps: Int)] = []
        fileprivate var requestByteCount = 0
        /// One line for each parent whose counter is advanced.
        fileprivate(set) var notes: [String] = []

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
        func apply(_ zk: ZooKeeper) async throws(Failure) {
            let progress = Progress()
            defer { progress.finish() }

            let children = try await temporaryChildren(zk)
            let requests = advances.indices.flatMap { index in
                let steps = advances[index].steps
                let perRequest = max(
                    1, requestByteCount / ChildCounters.stepBytes(children[index], zk))
                return stride(from: 0, to: steps, by: perRequest).map {
                    (index: index, steps: min(perRequest, steps - $0))
                }
            }

            var left = totalSteps
            try await zk.forEach(
                requests,
                request: { part -> Request<MultiResults>? in
                    var multi = Multi()
                    for _ in 0..<part.steps {
                        multi.create(children[part.index], nil, acl: ACL.openToAll)
                        multi.delete(children[part.index])
                    }
                    return .multi(multi)
                },
                receive: { part, outcome throws(Failure) in
                    if case .failure(let error) = outcome { throw failure(at: part.index, error) }
                    left -= part.steps
                    progress.show("advancing sequence counters: \(left) steps left")
                })
        }

        /// For each parent, a child path with the shortest unused name, since each step writes the path to the transaction log twice.
        /// The node is created and deleted in one multi, so no reader ever sees it.
        private func temporaryChildren(_ zk: ZooKeeper) async throws(Failure) -> [Path] {
            var children = advances.map { $0.parent / "~" }
            var unchecked = Array(children.indices)
            while !unchecked.isEmpty {
                var taken: [Int] = []
                try await zk.forEach(
                    unchecked, request: { Request.exists(children[$0]) },
                    receive: { index, outcome throws(Failure) in
                        switch outcome {
                        case .success(let stat): if stat != nil { taken.append(index) }
                        case .failure(let error): throw failure(at: index, error)
                        }
                    })

                for index in taken { children[index] = Path(children[index].bytes + "~".utf8) }
                unchecked = taken
            }
            return children
        }

        private func failure(at index: Int, _ cause: ClientError) -> Failure {
            Failure(parent: advances[index].parent, steps: advances[index].steps, cause: cause)
        }
    }

    /// Reads the live counters, and changes nothing.
    ///
    /// - Parameter created: the nodes that will be created first, each of which advances its parent's
    ///   counter by one.
    /// - Throws: `WriteDryRun.Refusal` if the recorded counters take more than `maximumSteps`, or `ClientError`.
    func plan(afterCreating created: [Path], _ zk: ZooKeeper) async throws -> Plan {
        // Guesses get only the steps that the recorded counters leave.
        let parents = wanted.keys.sorted() + guessed.keys.filter { wanted[$0] == nil }.sorted()
        let new = Set(created.filter { wanted[$0] != nil || guessed[$0] != nil })
        let newChildren = Self.childCounts(among: created)

        var plan = Plan()
        try await zk.forEachExisting(
            parents, request: { Request.exists($0) },
            receive: { parent, stat in
                guard let live = stat?.createdChildren ?? (new.contains(parent) ? 0 : nil) else {
                    return
                }
                let current = live + (newChildren[parent] ?? 0)
                if let wanted = wanted[parent] {
                    plan.advance(parent, from: current, to: wanted)
                } else {
                    plan.advance(parent, from: current, toOneOf: guessed[parent] ?? [])
                }
            })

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

        let byteCount = plan.advances.map { $0.steps * Self.stepBytes($0.parent, zk) }.max() ?? 0
        plan.requestByteCount = try await zk.acceptedRequestBytes(
            upTo: min(byteCount, Self.requestByteCount))
        return plan
    }

    /// How many of the nodes each parent has. Siblings usually follow each other, and are counted together.
    private static func childCounts(among paths: [Path]) -> [Path: Int64] {
        var counts: [Path: Int64] = [:]
        var run = (parent: Path.root, count: Int64(0))
        for path in paths where path != .root {
            guard let parent = path.parent else { continue }
            if parent != run.parent {
                counts[run.parent, default: 0] += run.count
                run = (parent, 0)
            }
            run.count += 1
        }
        counts[run.parent, default: 0] += run.count
        return counts
    }

    /// The room that creating and deleting a node needs in a multi.
    private static func stepBytes(_ path: Path, _ zk: ZooKeeper) -> Int {
        2 * (path.bytes.count + (zk.chroot?.bytes.count ?? 0)) + 100
    }
}

extension Stat {
    /// The number of children ever created. The `cversion` that clients see is twice that, minus
    /// the current number of children.
    var createdChildren: Int64 { Int64(UInt32(bitPattern: cversion &+ numChildren) / 2) }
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
