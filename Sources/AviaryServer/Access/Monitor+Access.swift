package import AviaryConfiguration
package import AviaryCore
package import AviaryWire
import Logging
import Synchronization

/// Decides who may do an `Action`, on the client port and over HTTP.
extension Monitor {
    /// Why a caller may not do an action; nil if it may.
    ///
    /// - Parameter path: the subtree, for `follow`.
    package func refusal(to action: Action, at path: Path = .root, by caller: Caller)
        -> AccessRefusal?
    {
        let (row, privileges, identities) = (action.row, privileges, caller.identities)
        let required = settings.security.requiredSchemes
        let missing = identities.contains { required.contains($0.scheme) } ? [] : required
        let isClient = missing.isEmpty && caller.distrust == nil
        var isAdministrator: Bool {
            if privileges.includesAdministrator(identities) { return true }
            return privileges.administrators == nil && caller.honorsRootACL && isClient
                && !caller.logins.isEmpty && read { $0.isRootOwner(identities) }
        }
        let whitelist = settings.fourLetterWords
        let isPermitted =
            switch row.callers {
            // `FourLetterWords` applies the whitelist, which does not depend on the caller.
            case .anyone, .whitelist: true
            case .clients: isClient || isAdministrator
            case .monitors:
                (whitelist == .unset
                    ? caller.remote.isLoopback : row.words.contains(where: whitelist.allows))
                    || isAdministrator
            case .grantees:
                privileges.grants.contains {
                    $0.covers(path, for: identities) && ($0.identity.isAuthenticated || isClient)
                } || isAdministrator
            case .administrators: isAdministrator
            }
        guard isPermitted else { return AccessRefusal(row, to: caller, missing: missing) }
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

    package var privileges: Privileges { reloadedSettings.withLock { $0.privileges } }

    /// Passes privileges to the core, and logs the grants that are exceptions to a required login.
    func adopt(_ privileges: Privileges) {
        driver.enter { core, _, _ in core.adopt(privileges) }
        let required = settings.security.requiredSchemes
        for grant in privileges.grants
        where !required.isEmpty && grant.identity.isAuthenticated
            && !required.contains(grant.identity.scheme)
        {
            driver.logger.notice(
                "a grant opens the feed without the login that sessions need",
                metadata: ["identity": "\(grant.identity.redactedText)", "path": "\(grant.path)"])
        }
    }
}
