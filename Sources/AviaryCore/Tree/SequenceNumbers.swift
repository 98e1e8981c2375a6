import AviaryWire

/// Limits on the numbers of sequential nodes. Such a number is a 31-bit count of the children, of
/// any kind, ever created under the parent.
enum SequenceNumbers {
    /// Never assigned: the counter saturates here, so every later node would get the same number.
    static let end = Int32.max
    /// Parents that reach this count, 1% of the range, are tracked.
    static let noted = end / 100 + 1
    /// The operator is warned when a parent reaches this count, 90% of the range.
    static let warned = end / 10 * 9
}

extension StatPersisted {
    /// Counts a node that was created below this one.
    ///
    /// Once the counter saturates, neither it nor `pzxid` changes. Source: DataTree.createNode,
    /// ZooKeeper 3.9.5.
    ///
    /// - Parameter count: the parent's cversion after the create, from the transaction.
    mutating func countChild(_ count: Int32, createdBy zxid: Zxid) {
        guard count > cversion else { return }
        cversion = count
        pzxid = zxid
    }
}

extension DataTree {
    /// The highest percentage of its sequence numbers that any parent has used.
    package var sequenceNumbersUsedPercent: Int {
        var highest: Int32 = 0
        for id in busyParents { highest = max(highest, nodes[id].stat.cversion) }
        return Int(highest) * 100 / Int(SequenceNumbers.end)
    }
}

extension WritePreparer {
    /// The number of the next sequential node below a parent.
    ///
    /// Deviation: once the counter saturates, ZooKeeper keeps reusing the last number, so a create
    /// fails or a name is reused for another node. Aviary throws `badArguments`, which clients of
    /// all versions recognize.
    mutating func nextSequenceNumber(
        below parent: RawSpan, _ state: NodeState, for requester: Requester
    ) throws(ZooKeeperError) -> Int32 {
        let next = state.stat.cversion
        // Old servers let the counter overflow, so their data may hold a negative number.
        if next != SequenceNumbers.end { return next }
        if sequenceNotices.admits(at: requester.time) {
            notices.append(.sequenceNumbers(below: Self.path(parent), left: 0))
        }
        throw .badArguments
    }

    /// Warns when a parent's counter reaches the warning threshold.
    mutating func noteSequenceNumber(_ count: Int32, below parent: RawSpan) {
        guard count == SequenceNumbers.warned else { return }
        let left = SequenceNumbers.end - count
        notices.append(.sequenceNumbers(below: Self.path(parent), left: left))
    }

    /// - Parameter bytes: empty for the root.
    private static func path(_ bytes: RawSpan) -> Path {
        bytes.isEmpty ? .root : Path([UInt8](copying: bytes))
    }
}

extension DataTree {
    /// Warnings about the parents that are already past the warning threshold, for a new leader to
    /// report.
    var sequenceWarnings: [StepEffects.Notice] {
        busyParents.sorted().compactMap { id in
            let count = nodes[id].stat.cversion
            if count < SequenceNumbers.warned { return nil }
            return .sequenceNumbers(below: path(of: id), left: SequenceNumbers.end - count)
        }
    }
}
