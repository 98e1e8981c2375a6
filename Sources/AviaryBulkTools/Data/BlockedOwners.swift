import AviaryClient
import AviaryCommandLine
import AviaryConfiguration
import AviaryText
import AviaryWire

/// The restored nodes whose ACL names an identity that has been blocked since the backup.
///
/// A tenant that is removed and added again has a new identity, so it could not use such nodes.
struct BlockedOwners {
    private let blocked: Set<String>

    init(_ zk: ZooKeeper) async throws(ClientError) {
        blocked = Set(try await zk.storedSettings().settings.blockedIdentities)
    }

    /// One line for each such identity, for standard error.
    func notes(on changes: [SubtreeRestore.Change]) -> [String] {
        guard !blocked.isEmpty else { return [] }

        var paths: [Identity: [Path]] = [:]
        for change in changes where change.action != .keep {
            for identity in Set(change.node.acl.map(\.identity)) {
                paths[identity, default: []].append(change.node.path)
            }
        }

        return paths.compactMap { identity, paths in
            let name = identity.settingText
            guard blocked.contains(name) else { return nil }
            return
                "warning: the blocked identity \(name.onOneLine) is in the restored ACL of "
                + "\(Words.count(paths.count, "node")), such as \(paths[0].shown). If that tenant was added again, "
                + "aviary tenant add NAME --close gives it these nodes, and also its open ones"
        }.sorted()
    }
}
