import AviaryCore
import AviaryWire

/// Copies of the server's lists, without the paths that a visitor could not find on the client port.
extension Monitor {
    func ephemerals(for visitor: Visitor) -> [(session: SessionID, paths: [Path])] {
        host.enter { core, _, _ in core.ephemerals }
            .map { ($0.session, $0.paths.filter { isVisible($0, to: visitor) }) }
    }

    func watches(for visitor: Visitor) -> [(path: Path, sessions: [SessionID])] {
        host.enter { core, _, _ in core.watchesByPath }.filter { isVisible($0.path, to: visitor) }
    }

    /// Some are labelled with top-level nodes, which only whoever may list `/` knows.
    func metricFilter(for visitor: Visitor) -> (Metric) -> Bool {
        let mayListRoot = isVisible(.root, to: visitor)
        return { mayListRoot || !$0.name.hasSuffix("_per_namespace") }
    }

    /// Takes the lock for each path, so that clients do not wait for a long list.
    private func isVisible(_ path: Path, to visitor: Visitor) -> Bool {
        if visitor.isAdministrator || configuration.configuration.admin.exposesPaths { return true }
        let identities = visitor.identities
        return host.enter { core, _, _ in
            core.missingSchemes(of: identities).isEmpty && core.mayDiscover(path, as: identities)
        }
    }
}
