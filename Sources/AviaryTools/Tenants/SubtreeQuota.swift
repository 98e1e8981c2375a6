import AviaryBulkTools
import AviaryClient
import AviaryCore

/// The nodes that hold the quota of a top-level node.
///
/// Source: the layout of org.apache.zookeeper.Quotas, 3.9.5.
struct SubtreeQuota: Sendable {
    let subtree: Path

    private var folder: Path { Path(ReservedPath.quota.bytes + subtree.bytes) }
    private var limitsNode: Path { folder / Self.limitsName }
    private var usageNode: Path { folder / "zookeeper_stats" }

    private static let limitsName = "zookeeper_limits"

    /// The limits and the use; nil if there is no quota.
    func read(_ zk: ZooKeeper) async throws(ClientError) -> (limits: QuotaText, usage: QuotaText)? {
        let (limits, usage) = (zk.submit(.getData(limitsNode)), zk.submit(.getData(usageNode)))
        guard let stored = try await limits.valueUnlessMissing else { return nil }

        let used = try await usage.valueUnlessMissing
        return (
            QuotaText(stored.data) ?? QuotaText(),
            used.flatMap { QuotaText($0.data) } ?? QuotaText()
        )
    }

    /// Adds the writes that set the hard limits. Soft limits stay as they are.
    func set(_ wanted: TenantLimits, in writes: inout Multi, _ zk: ZooKeeper) async throws {
        let stored = try await zk.submit(.getData(limitsNode)).valueUnlessMissing
        var quota = stored.flatMap { QuotaText($0.data) } ?? QuotaText()
        if let count = wanted.nodes { quota.countHardLimit = count > 0 ? Int64(count) : -1 }
        if let count = wanted.bytes?.count { quota.byteHardLimit = count > 0 ? Int64(count) : -1 }
        if quota == QuotaText() { return try await delete(in: &writes, zk) }

        // Without `acl.inherit`, the default ACL would let the tenant raise its own quota.
        let acl = try await zk.getACL(ReservedPath.quota).acl
        let names = try await children(of: folder, zk)
        if names == nil { writes.create(folder, acl: acl) }

        if let stored {
            if QuotaText(stored.data) != quota {
                writes.setData(limitsNode, Array(quota.limits.utf8), version: stored.stat.version)
            }
        } else {
            try await refuseNesting(zk)
            writes.create(limitsNode, Array(quota.limits.utf8), acl: acl)
        }
        if names?.contains(usageNode.lastComponent) != true {
            writes.create(usageNode, QuotaText(count: 0, bytes: 0).usage, acl: acl)
        }
    }

    /// Adds the writes that delete the quota. Quotas further down stay.
    func delete(in writes: inout Multi, _ zk: ZooKeeper) async throws {
        guard let names = try await children(of: folder, zk) else { return }

        let own = [limitsNode, usageNode].filter { names.contains($0.lastComponent) }
        for node in own { writes.delete(node) }
        if own.count == names.count { writes.delete(folder) }
    }

    /// A server checks only the innermost quota of a node, so an outer one would not hold.
    private func refuseNesting(_ zk: ZooKeeper) async throws {
        guard try await children(of: folder, zk) != nil else { return }
        let paths = try await TreeWalk.paths(zk, folder).dropFirst()
        guard let parent = paths.first(where: { $0.lastComponent == Self.limitsName })?.parent
        else { return }

        let inner = parent.description.dropFirst(ReservedPath.quota.bytes.count)
        throw EnsembleSettingsEditor.Refusal(
            description:
                "\(inner) has a quota, and quotas cannot be nested; remove it with the "
                + "shell's delquota, or leave out --nodes and --bytes. Nothing was changed")
    }

    private func children(of path: Path, _ zk: ZooKeeper) async throws -> [String]? {
        try await zk.submit(.getChildren(path)).valueUnlessMissing
    }
}

extension Pending {
    /// The reply; nil if the node does not exist.
    var valueUnlessMissing: Reply? {
        get async throws(ClientError) {
            do throws(ClientError) {
                return try await value
            } catch {
                guard error.refusal == .noNode else { throw error }
                return nil
            }
        }
    }
}
