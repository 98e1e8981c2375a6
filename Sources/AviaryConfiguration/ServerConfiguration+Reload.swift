import AviaryCore

extension ServerConfiguration {
    /// Takes over the settings that a running server can change.
    ///
    /// - Returns: the other keys that differ, sorted.
    package mutating func reload(from new: ServerConfiguration) -> [String] {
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
        // A reconfiguration rewrites the members' keys itself, and has already applied them.
        let rewritten = ["dynamicConfigFile", "clientPort", "clientPortAddress", "peerType"]
        return Set((origins.entries + new.origins.entries).map(\.key)).filter { key in
            if case .some(.none) = ConfigurationKey.named(key)?.use { return false }
            let isRewritten =
                new.dynamicConfigFile != nil
                && (EnsembleReader.reads(key) || rewritten.contains(key))
            return !isRewritten && ConfigurationKey.named(key) != nil
                && origins[key]?.value != new.origins[key]?.value
        }.sorted()
    }

    /// The number of identities in the key `administrators`.
    package var administratorCount: Int { privileges.administrators.count }

    private static func isReloadable(_ key: String) -> Bool {
        ["minimumLogLevel", "administrators", AdminConfiguration.NodeAccess.key].contains(key)
            || EnsembleSettings.allows(key)
    }
}
