import AviaryWire

/// The numbers that sequential nodes get: how many nodes were ever created below their parent, of
/// whatever kind, in 31 bits.
enum SequenceNumbers {
    /// No node gets this one. The count stays here, and each later node would get it again.
    static let end = Int32.max
    /// Parents that have come so far, a hundredth of the way, are kept in mind.
    static let noted = end / 100 + 1
    /// The operator is warned once a parent has come so far, nine tenths of the way.
    static let warned = end / 10 * 9
}

extension StatPersisted {
    /// Counts a node that was created below this one.
    ///
    /// At its end the count stays, and so does `pzxid`. Source: DataTree.createNode, ZooKeeper 3.9.5.
    ///
    /// - Parameter count: after the create, as its transaction has it.
    mutating func countChild(_ count: Int32, createdBy zxid: Zxid) {
        guard count > cversion else { return }
        cversion = count
        pzxid = zxid
    }
}

extension DataTree {
    /// How many of their sequence numbers parents have used: of the one that has used most, in percent.
    package var sequenceNumbersUsedPercent: Int {
        var most: Int32 = 0
        for id in busyParents { most = max(most, nodes[id].stat.cversion) }
        return Int(most) * 100 / Int(SequenceNumbers.end)
    }
}

extension WritePreparer {
    /// The number of the next sequential node below a parent.
    ///
    /// Deviation: ZooKeeper gives the last one again and again, so that a create fails, or a name comes
    /// to mean another node. Clients of all versions know the error.
    mutating func nextSequenceNumber(
        below parent: RawSpan, _ state: NodeState, for asker: Asker
    ) throws(ZooKeeperError) -> Int32 {
        let next = state.stat.cversion
        // Old servers counted past the end, and their data may hold a number below zero.
        if next != SequenceNumbers.end { return next }
        if sequenceNotices.admits(at: asker.time) {
            notices.append(.sequenceNumbers(below: Self.path(parent), left: 0))
        }
        throw .badArguments
    }

    /// Warns of a parent right when it comes near its end.
    mutating func noteSequenceNumber(_ count: Int32, below parent: RawSpan) {
        guard count == SequenceNumbers.warned else { return }
        let left = SequenceNumbers.end - count
        notices.append(.sequenceNumbers(below: Self.path(parent), left: left))
    }

    /// - Parameter bytes: the root's are none.
    private static func path(_ bytes: RawSpan) -> Path {
        bytes.isEmpty ? .root : Path([UInt8](copying: bytes))
    }
}

extension ServerCore {
    /// Warns of parents that were near their end before this server began to lead.
    mutating func noteSequenceNumbers() {
        for id in tree.busyParents.sorted() {
            let count = tree.nodes[id].stat.cversion
            if count < SequenceNumbers.warned { continue }
            let left = SequenceNumbers.end - count
            effects.notices.append(.sequenceNumbers(below: tree.path(of: id), left: left))
        }
    }
}
