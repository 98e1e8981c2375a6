package import AviaryWire

/// The sum of the quotas under one top-level node.
package struct QuotaUse: Hashable, Sendable {
    package let namespace: ByteString
    /// The limits; -1 means no limit.
    package fileprivate(set) var countLimit: Int64 = -1
    package fileprivate(set) var byteLimit: Int64 = -1
    package fileprivate(set) var count: Int64 = 0
    package fileprivate(set) var bytes: Int64 = 0
}

extension DataTree {
    /// The quota usage, sorted by namespace.
    /// Source: QuotaMetricsUtils, ZooKeeper 3.9.5.
    package var quotaUse: [QuotaUse] {
        var uses: [QuotaUse] = []
        for root in quotas.roots.map(\.path).sorted() {
            let name = ByteString(Array(root.topName))
            if uses.last?.namespace != name { uses.append(QuotaUse(namespace: name)) }
            let limits = quotaText(at: QuotaTable.limitsPath(of: root))
            let use = quotaText(at: QuotaTable.statsPath(of: root))
            uses[uses.count - 1].add(limits, use)
        }
        return uses
    }

    private func quotaText(at path: Path) -> QuotaText? {
        find(path).flatMap { data(of: $0) }.flatMap { QuotaText($0) }
    }
}

extension QuotaUse {
    fileprivate mutating func add(_ limits: QuotaText?, _ use: QuotaText?) {
        count &+= use?.count ?? 0
        bytes &+= use?.bytes ?? 0
        guard let limits else { return }
        Self.add(hard: limits.countHardLimit, soft: limits.count, to: &countLimit)
        Self.add(hard: limits.byteHardLimit, soft: limits.bytes, to: &byteLimit)
    }

    private static func add(hard: Int64, soft: Int64, to sum: inout Int64) {
        let limit = hard > -1 ? hard : soft
        if limit > -1 { sum = max(0, sum) &+ limit }
    }
}
