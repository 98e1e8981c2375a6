package import AviaryWire

/// The settings that change while a server runs: by a reload of its file, or by a write to the node
/// `ReservedPath.settings`.
package struct LiveSettings: Hashable, Sendable {
    /// The longest value of the node. Every member parses it while its clients wait. The most tenants,
    /// with the longest names, all limits and a grant each, take 270 kB.
    package static let maximumNodeBytes = 384 << 10

    /// Sorted by name; at most `Tenant.maximumCount`.
    package var tenants: [Tenant]
    package var privileges = Privileges()
    package var aclInheritance: ACLInheritance
    package var enforceQuota: Bool
    /// The node's last change; zero if there is no node.
    package internal(set) var zxid = Zxid.zero
    /// One message for each line that this server cannot use.
    package var skipped: [String] = []
    /// The lines of `conf` that say where each setting comes from.
    package var origins = ""

    /// The settings that a server starts with.
    package init(_ settings: ServerSettings) {
        tenants = settings.tenants
        aclInheritance = settings.aclInheritance
        enforceQuota = settings.enforceQuota
    }
}

/// A server's own settings, and the parser for the node's. The driver supplies it, because the core
/// does not know the syntax of `zoo.cfg`.
package protocol SettingsSource: Sendable {
    /// The settings in force if the node has this data. The result depends on nothing else.
    ///
    /// - Parameter node: empty if there is no node.
    func settings(with node: [UInt8]) -> LiveSettings
}

/// A core has fixed settings until its driver supplies a source.
extension LiveSettings: SettingsSource {
    package func settings(with node: [UInt8]) -> LiveSettings { self }
}
