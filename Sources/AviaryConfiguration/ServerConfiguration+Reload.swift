import AviaryCore
import AviaryDigests
package import Zab

extension ServerConfiguration {
    /// What a reload has found.
    package struct Reload: Sendable {
        /// Whether a key that a running server can change has another value.
        package let isChanged: Bool
        /// The other keys that differ, sorted.
        package let restartKeys: [String]
    }

    /// Takes over the settings that a running server can change.
    ///
    /// - Parameter members: the list that is in force, which a reconfiguration may have changed.
    package mutating func reload(
        from new: ServerConfiguration, members: EnsembleConfiguration? = nil
    )
        -> Reload
    {
        let differing = Set(origins.values.keys).union(new.origins.values.keys).filter {
            origins.values[$0] != new.origins.values[$0]
        }

        core.tenants = new.core.tenants
        core.aclInheritance = new.core.aclInheritance
        security.aclInheritText = new.security.aclInheritText
        core.enforceQuota = new.core.enforceQuota
        privileges = new.privileges
        admin.nodeAccess = new.admin.nodeAccess
        minimumLogLevel = new.minimumLogLevel
        origins.entries =
            origins.entries.filter { !Self.isReloadable($0.key) }
            + new.origins.entries.filter { Self.isReloadable($0.key) }
        for key in differing where Self.isReloadable(key) {
            origins.values[key] = new.origins.values[key]
        }

        // A reconfiguration has already applied the members' keys. The server rewrites them itself, or
        // else an operator has brought them up to date.
        let rewritten = ["dynamicConfigFile", "clientPort", "clientPortAddress", "peerType"]
        let listsMembersInForce = members != nil && new.ensemble?.members == members?.members
        let restartKeys = differing.filter { key in
            if case .some(.none) = ConfigurationKey.named(key)?.use { return false }
            let isApplied =
                new.dynamicConfigFile != nil
                ? EnsembleReader.reads(key) || rewritten.contains(key)
                : listsMembersInForce && key.hasPrefix("server.")
            return !isApplied && !Self.isReloadable(key) && ConfigurationKey.named(key) != nil
        }
        return Reload(
            isChanged: differing.contains(where: Self.isReloadable),
            restartKeys: restartKeys.sorted())
    }

    /// The number of identities in the key `administrators`.
    package var administratorCount: Int { privileges.administrators.count }

    private static func isReloadable(_ key: String) -> Bool {
        ["minimumLogLevel", "administrators", AdminConfiguration.NodeAccess.key].contains(key)
            || EnsembleSettings.allows(key)
    }
}
