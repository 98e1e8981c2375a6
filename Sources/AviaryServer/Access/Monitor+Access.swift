package import AviaryConfiguration
package import AviaryCore
package import AviaryWire
import Synchronization

/// Decides who may do an `Action`, on the client port and over HTTP.
extension Monitor {
    /// Why a caller may not do an action; nil if it may.
    ///
    /// - Parameter path: the subtree, for `follow`.
    package func refusal(to action: Action, at path: Path = .root, by caller: Caller)
        -> AccessRefusal?
    {
        let row = action.row
        let privileges = privileges
        let identities = caller.identities

        // A blocked caller keeps only what needs no identity.
        let needsIdentity = row.callers == .clients || row.callers == .grantees
        if needsIdentity, let identity = privileges.blocked(among: identities) {
            return AccessRefusal(
                kind: .unauthorized, message: "\(identity.redactedText) is in blockedIdentities.")
        }

        // A caller counts as a client only if a client port would admit it.
        let required = settings.security.requiredSchemes
        let missing = identities.contains { required.contains($0.scheme) } ? [] : required
        let hasLogin = missing.isEmpty && caller.distrust == nil
        let obstacle = row.callers == .clients ? obstacle(to: caller) : nil

        // Clients can write the tree, so nothing in it may count here.
        let isAdministrator = privileges.includesAdministrator(identities)

        let whitelist = settings.fourLetterWords
        let isWhitelisted = (row.words + row.impliedBy).contains(where: whitelist.allows)
        let isMonitor = whitelist == .unset ? caller.remote.isLoopback : isWhitelisted

        // A grant to an identity that proves nothing, such as an address, replaces no required login.
        var isGrantee: Bool {
            privileges.grants.contains {
                $0.covers(path, for: identities) && ($0.identity.isAuthenticated || hasLogin)
            }
        }

        let isPermitted =
            switch row.callers {
            // `FourLetterWords` applies the whitelist, which does not depend on the caller.
            case .anyone, .whitelist: true
            case .unlessUnlisted: whitelist == .unset || isWhitelisted || isAdministrator
            case .clients: hasLogin && obstacle == nil || isAdministrator
            case .monitors: isMonitor || isAdministrator
            case .grantees: isGrantee || isAdministrator
            case .administrators: isAdministrator
            }
        guard isPermitted else {
            return AccessRefusal(row, to: caller, missing: missing, obstacle: obstacle)
        }

        // An action that is turned off is refused to administrators too.
        guard let offSwitch = row.offSwitch, offSwitch.isOff(settings.admin) else { return nil }
        return AccessRefusal(kind: .turnedOff, message: offSwitch.message)
    }

    package func permits(_ action: Action, by caller: Caller) -> Bool {
        refusal(to: action, by: caller) == nil
    }

    /// Decides a caller's request, and logs if its login does not suffice.
    package func authorize(_ action: Action, at path: Path = .root, by caller: Caller)
        throws(AccessRefusal)
    {
        guard let refusal = refusal(to: action, at: path, by: caller) else { return }
        if refusal.kind == .unauthorized, !caller.logins.isEmpty {
            report("access refused", of: caller.remote, refusal.message)
        }
        throw refusal
    }

    /// Why a caller of the admin port does not count as a client, with the remedy; nil if only its
    /// login matters.
    private func obstacle(to caller: Caller) -> String? {
        guard let arrival = caller.arrival else { return nil }
        let remedy =
            "To see nodes here, log in as an administrator. Set admin.nodeAccess=open only if "
            + "everybody who reaches this port may use the tree. Before that, set admin.hostNames "
            + "and restart, or other web sites could use the tree through a browser."
        switch reloadedSettings.withLock({ $0.admin.nodeAccess }) {
        case .open: return nil
        case .closed:
            return
                "With admin.nodeAccess=closed, this port shows nodes only to administrators. Log in as one."
        case nil where !caller.remote.isLoopback:
            // A firewall that the server cannot see may keep this host from the client port.
            return "This port shows no nodes to other hosts. \(remedy)"
        case nil:
            let ports = boundPorts.withLock { $0 }
            return ports.obstacle(toLocal: caller, arrival, settings).map { "\($0) \(remedy)" }
        }
    }

    func record(_ sockets: ListeningSockets, of port: BoundPorts.Port) {
        boundPorts.withLock { $0.record(sockets, of: port) }
    }

    package var privileges: Privileges { liveSettings.privileges }
}
