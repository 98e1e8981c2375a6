import AviaryCommandLine
import AviaryConfiguration
import AviaryCore
import AviaryStorage
import AviaryWire
import Zab

/// The members that a restored server starts with. The server's `zoo.cfg` may predate a
/// reconfiguration, and the restored tree's `/zookeeper/config` is ignored when the restore begins
/// a new history.
struct RestoredMembers {
    /// The members; nil for a standalone server, or if they depend only on a `zoo.cfg` that was not
    /// given.
    private(set) var members: EnsembleConfiguration?
    /// Where the members come from, as a phrase to follow their ids.
    private(set) var origin = "as in zoo.cfg"
    private(set) var notes: [String] = []

    private let file: FormerMembersFile
    private let forgets: Bool
    /// The backup's membership, if it is to be written to the former members file.
    private var adopted: StoredMembership?

    /// Determines the members, without changing any file.
    ///
    /// - Parameters:
    ///   - stored: the backup's `membership` file.
    ///   - logged: the backup's `/zookeeper/config`.
    ///   - forgets: whether to ignore everything but the `zoo.cfg`.
    init(
        _ target: ServerDirectories, stored: StoredMembership?, logged: EnsembleConfiguration?,
        forgets: Bool
    ) throws(StorageError) {
        file = FormerMembersFile(in: target.dataDir)
        self.forgets = forgets
        members = target.configuration?.ensemble
        if forgets || target.configuration != nil && members == nil { return }
        // Ignore a list without a version: the server that stored it had no leader, so no ensemble
        // ever committed it.
        let kept = try file.read().flatMap { $0.committed.version > .zero ? $0 : nil }
        let list = kept ?? stored ?? logged.map { Self.list(of: $0, for: target.configuration) }
        guard let list else { return }
        guard let configuration = target.configuration, let listed = members else {
            guard list.committed.version.counter > 0 else { return }
            use(list, isKept: kept != nil, "unless zoo.cfg is later or has other addresses")
            return
        }
        let replacement = FormerMembers(members: list).replacing(
            StoredMembership(committed: listed), discarding: configuration.discardedMembership)
        if replacement != nil {
            use(list, isKept: kept != nil, "--forget-members takes those in zoo.cfg")
        } else if !list.committed.hasSameVotes(as: listed) {
            notes.append(
                "\(kept == nil ? "the backup" : file.path) has the members \(list.committed.ids.listed); "
                    + "if those are the current ones, list them in zoo.cfg")
        }
    }

    /// With `--keep-zxid`, applies the tree's `/zookeeper/config`, as a member does at any normal
    /// startup.
    mutating func continueHistory(
        logged: EnsembleConfiguration?, for configuration: ServerConfiguration?
    ) {
        guard let configuration, configuration.core.reconfigEnabled, let before = members else {
            return
        }
        var ignored: [StartupNote] = []
        let resolved = StoredMembership.resolve(
            listed: StoredMembership(committed: before), stored: nil, logged: logged,
            committed: Zxid(.max), discarding: configuration.discardedMembership, notes: &ignored)
        guard !resolved.committed.hasSameVotes(as: before) else { return }
        (members, origin, notes) = (resolved.committed, "from /zookeeper/config", [])
    }

    func carryOut() throws(StorageError) {
        if forgets { try file.forget() }
        if let adopted { try file.write(adopted) }
    }

    private mutating func use(_ list: StoredMembership, isKept: Bool, _ remark: String) {
        members = list.committed
        origin = "from \(isKept ? file.path : "the backup"); \(remark)"
        if !isKept { adopted = list }
    }

    /// Builds a stored membership from the tree's member list, which does not record earlier
    /// addresses. The addresses in the `zoo.cfg` are recorded as earlier ones only if that file
    /// looks like an older list of the same ensemble: this server is still a member, no server has
    /// changed its address, and every removed server has an id below the highest current id.
    private static func list(
        of logged: EnsembleConfiguration, for configuration: ServerConfiguration?
    ) -> StoredMembership {
        guard let configuration, let listed = configuration.ensemble,
            logged.member(configuration.core.server) != nil, let newest = logged.ids.last,
            listed.members.allSatisfy({ member in
                logged.member(member.id).map { $0.addresses == member.addresses }
                    ?? (member.id < newest)
            })
        else { return StoredMembership(committed: logged) }
        var list = StoredMembership(committed: listed)
        list.update(committed: logged, proposed: nil)
        return list
    }
}

extension DataTree {
    /// The members in `/zookeeper/config`; nil for a standalone server's tree.
    var loggedMembers: EnsembleConfiguration? {
        try? EnsembleConfiguration(received: configurationText)
    }
}
