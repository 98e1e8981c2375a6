package import AviaryWire

/// A quota limit that a write exceeds.
package struct QuotaExcess: Hashable, Sendable {
    package enum Limit: String, Sendable {
        case count
        case bytes
        case countHardLimit
        case byteHardLimit
    }

    /// The path that has the quota.
    package let root: Path
    package let limit: Limit
    package let allowed: Int64
    package let wanted: Int64
}

extension WritePreparer {
    /// The node whose quota covers a path; nil if there is none.
    @inline(__always)
    func quotaRoot(of path: RawSpan, in tree: borrowing DataTree) -> Path? {
        tree.quotas.isEmpty ? nil : tree.quotas.root(of: Path([UInt8](copying: path)))
    }

    /// Rejects a write that would exceed a hard limit, if quotas are enforced. Any exceeded limit
    /// is reported to the operator.
    ///
    /// Source: ZooKeeperServer.checkQuota, 3.9.5. Deviation: outstanding writes count too, so
    /// neither a multi nor pipelining gets past a limit.
    mutating func checkQuota(
        of root: Path?, nodes: Int, bytes: Int, for asker: Asker, in tree: borrowing DataTree
    ) throws(ZooKeeperError) {
        guard let root, let limitsID = tree.find(QuotaTable.limitsPath(of: root)) else { return }
        guard let text = tree.data(of: limitsID), let limits = QuotaText(text) else {
            if settings.enforceQuota { throw .marshallingError }
            return
        }
        // Without a valid stats node there is no usage to compare.
        guard let statsID = tree.find(QuotaTable.statsPath(of: root)),
            let usage = QuotaText(tree.data(of: statsID) ?? [])
        else { return }
        // A client may have written any number to the stats node, so the addition may overflow.
        growth.forget(upTo: tree.lastProcessedZxid)
        let count = usage.count &+ Int64(growth[root].nodes + nodes)
        let size = usage.bytes &+ Int64(growth[root].bytes + bytes)
        try refuse(nodes == 0 ? nil : limits.countExcess(of: count, root), for: asker)
        try refuse(bytes == 0 ? nil : limits.byteExcess(of: size, root), for: asker)
    }

    /// Counts an accepted operation until it is applied.
    mutating func noteQuota(
        of root: Path?, nodes: Int, bytes: Int, by zxid: Zxid, in tree: borrowing DataTree
    ) {
        guard let root else { return }
        growth.forget(upTo: tree.lastProcessedZxid)
        growth.add(OutstandingGrowth.QuotaGrowth(nodes: nodes, bytes: bytes), below: root, by: zxid)
    }

    private mutating func refuse(
        _ excess: QuotaExcess?, for asker: Asker
    ) throws(ZooKeeperError) {
        guard let excess else { return }
        tell(excess, at: asker.time)
        if settings.enforceQuota && excess.limit.isHard {
            overQuota.append(ByteString(Array(excess.root.topName)))
            throw .quotaExceeded
        }
    }

    /// Reports each quota at most once a minute, since a client that exceeds one keeps writing.
    private mutating func tell(_ excess: QuotaExcess, at time: Int64) {
        let minute: Int64 = 60_000
        if let last = quotaNoticeTimes[excess.root], time - last < minute { return }
        quotaNoticeTimes[excess.root] = time
        notices.append(.quotaExceeded(excess))
    }
}

extension QuotaExcess.Limit {
    fileprivate var isHard: Bool { self == .countHardLimit || self == .byteHardLimit }
}

extension QuotaText {
    fileprivate func countExcess(of wanted: Int64, _ root: Path) -> QuotaExcess? {
        QuotaExcess(
            root, wanted, soft: (.count, count), hard: (.countHardLimit, countHardLimit))
    }

    fileprivate func byteExcess(of wanted: Int64, _ root: Path) -> QuotaExcess? {
        QuotaExcess(root, wanted, soft: (.bytes, bytes), hard: (.byteHardLimit, byteHardLimit))
    }
}

extension QuotaExcess {
    /// Returns nil if the limit is not exceeded. A hard limit overrides the soft one; -1 means no
    /// limit.
    fileprivate init?(
        _ root: Path, _ wanted: Int64, soft: (Limit, Int64), hard: (Limit, Int64)
    ) {
        let (limit, allowed) = hard.1 > -1 ? hard : soft
        guard allowed > -1, wanted > allowed else { return nil }
        self.init(root: root, limit: limit, allowed: allowed, wanted: wanted)
    }
}
