import AviaryConfiguration
import AviaryCore
import AviaryServer
import AviaryWire

/// The server's lists of ephemeral nodes and watches, without the paths that the visitor could not
/// discover as a ZooKeeper client.
extension Monitor {
    func ephemerals(for principal: AdminPrincipal) -> [(session: SessionID, paths: [Path])] {
        read { $0.sessionsSnapshot }.ephemerals
            .map { ($0.session, $0.paths.filter { isVisible($0, to: principal) }) }
    }

    func watches(for principal: AdminPrincipal) -> [(path: Path, sessions: [SessionID])] {
        watchesByPath.filter { isVisible($0.path, to: principal) }
    }

    func branch(
        at path: Path, for principal: AdminPrincipal
    ) throws(ZooKeeperError) -> TreeBranch {
        try read { core in
            Result<TreeBranch, ZooKeeperError> { () throws(ZooKeeperError) in
                try core.branch(at: path, for: principal.identities)
            }
        }.get()
    }

    /// Hides metrics labelled with top-level node names from visitors who may not list `/`.
    func metricFilter(for principal: AdminPrincipal) -> (Metric) -> Bool {
        let mayListRoot = isVisible(.root, to: principal)
        return { mayListRoot || !$0.name.hasSuffix("_per_namespace") }
    }

    /// Takes the lock separately for each path, so that filtering a long list does not block
    /// clients.
    func isVisible(_ path: Path, to principal: AdminPrincipal) -> Bool {
        if principal.isAdministrator || settings.admin.exposesPaths { return true }
        let identities = principal.identities
        return read { core in
            core.missingSchemes(of: identities).isEmpty && core.mayDiscover(path, as: identities)
        }
    }
}
