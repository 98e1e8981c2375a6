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

    /// Hides metrics labelled with top-level node names from visitors who may not list `/`, and
    /// protected quotas from all but administrators. A tenant's name and limits are public.
    func metricFilter(for principal: AdminPrincipal) -> (Metric) -> Bool {
        // A scraper may call the server by any name.
        var scraper = principal.monitoring(self).caller
        scraper.distrust = nil
        let mayListRoot = isVisible(.root, to: principal, mayBrowse: permits(.browse, by: scraper))
        return { [self] metric in
            (mayListRoot || !metric.name.hasSuffix("_per_namespace") || isOfTenantsQuota(metric))
                && (principal.isAdministrator || isForEveryClient(metric))
        }
    }

    /// Takes the lock separately for each path, so that filtering a long list does not block
    /// clients.
    func isVisible(_ path: Path, to principal: AdminPrincipal) -> Bool {
        isVisible(path, to: principal, mayBrowse: principal.refusalOfNodes == nil)
    }

    private func isVisible(_ path: Path, to principal: AdminPrincipal, mayBrowse: Bool) -> Bool {
        if principal.isAdministrator || settings.admin.exposesPaths { return true }
        let identities = principal.identities
        return mayBrowse && read { core in core.mayDiscover(path, as: identities) }
    }

    /// Whether a login is more than a made-up password: the server has verified it, or an ACL names it.
    func recognizes(_ identities: [Identity]) -> Bool {
        identities.filter(\.isAuthenticated).contains { identity in
            identity.scheme != "digest" || read { $0.isCorrect(digest: identity) == true }
                || read { $0.nodeCount(naming: [identity]) > 0 }
        }
    }
}
