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
    /// The quota that covers a path; nil if there is none.
    @inline(__always)
    func quotaRoot(of path: RawSpan, in tree: borrowing DataTree) -> QuotaTable.Place? {
        tree.quotas.isEmpty ? nil : tree.quotas.covering(path)
    }

    /// Rejects a write that would exceed a hard limit, if quotas are enforced. Any exceeded limit
    /// is reported to the operator.
    ///
    /// Source: ZooKeeperServer.checkQuota, 3.9.5. Deviation: outstanding writes count too, so
    /// neither a multi nor pipelining gets past a limit.
    mutating func checkQuota(
        of place: QuotaTable.Place?, nodes: Int, bytes: Int, for requester: Requester,
        in tree: borrowing DataTree
    ) throws(ZooKeeperError) {
        guard let place else { return }
        let numbers = tree.quotas.numbers[place]
        if case .malformed = numbers.limits, live.enforceQuota { throw .marshallingError }
        // Without a valid stats node there is no usage to compare.
        guard case .valid(let limits) = numbers.limits, let usage = numbers.usage else { return }
        let root = tree.quotas.roots[place]
        growth.forget(upTo: tree.lastProcessedZxid)
        let outstanding = growth[root]
        // A client may have written any number to the stats node, so the addition may overflow.
        let count = usage.count &+ Int64(outstanding.nodes + nodes)
        let size = usage.bytes &+ Int64(outstanding.bytes + bytes)
        if nodes != 0, let excess = limits.countExcess(of: count, root.path) {
            try refuse(excess, for: requester)
        }
        if bytes != 0, let excess = limits.byteExcess(of: size, root.path) {
            try refuse(excess, for: requester)
        }
    }

    /// Counts an accepted operation against its quota until the operation is applied.
    mutating func noteQuota(
        of place: QuotaTable.Place?, nodes: Int, bytes: Int, by zxid: Zxid,
        in tree: borrowing DataTree
    ) {
        guard let place else { return }
        growth.forget(upTo: tree.lastProcessedZxid)
        growth.add(
            OutstandingGrowth.QuotaGrowth(nodes: nodes, bytes: bytes),
            below: tree.quotas.roots[place], by: zxid)
    }

    private mutating func refuse(_ excess: QuotaExcess, for requester: Requester)
        throws(ZooKeeperError)
    {
        reportExcess(excess, at: requester.time)
        if live.enforceQuota && excess.limit.isHard {
            overQuota.append(ByteString(Array(excess.root.topName)))
            throw .quotaExceeded
        }
    }

    /// Reports each quota at most once a minute, since a client that exceeds one keeps writing.
    private mutating func reportExcess(_ excess: QuotaExcess, at time: Int64) {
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
