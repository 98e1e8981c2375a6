import AviaryConfiguration
import AviaryCore
import AviaryDoctor
import AviaryWire

/// The keys of one tenant and its grant in the ensemble's settings.
struct TenantEntry: Sendable {
    let name: TenantName

    var prefix: String { "tenant.\(name.key)." }
    var grantPrefix: String { "feed.\(name.key)." }

    func tenant(in settings: EnsembleSettings) -> Tenant? {
        settings.tenants.first { $0.name == name.key }
    }

    func grantee(in settings: EnsembleSettings) -> String? { settings[grantPrefix + "identity"] }

    func grantFeed(to identity: Identity, in settings: inout EnsembleSettings) {
        settings[grantPrefix + "identity"] = identity.settingText
        settings[grantPrefix + "path"] = name.subtree.description
    }

    /// Leaves a grant alone that only has the same name.
    func withdrawFeed(from identity: Identity, in settings: inout EnsembleSettings) {
        guard grantee(in: settings) == identity.settingText else { return }
        settings.removeKeys(withPrefix: grantPrefix)
    }
}

extension Tenant {
    /// Nil for a tenant by path.
    var identity: Identity? {
        if case .identity(let identity) = scope { identity } else { nil }
    }
}

extension Identity {
    /// The name that a SASL user or a certificate's first attribute suggests for its tenant.
    var tenantName: TenantName? {
        settingText.prefixMatch(of: #/(?:x509:CN=|sasl:)([^,]+)/#).flatMap {
            TenantName(String($0.1))
        }
    }

    /// Whether this is one certificate or SASL user, which the ensemble's settings can name and block.
    var canBeBlocked: Bool {
        ["x509", "sasl"].contains(scheme) && !settingText.contains(";")
    }
}

extension SettingsMember {
    /// The tenants in the member's `zoo.cfg`, also those that the ensemble's settings override.
    var fileTenants: [Tenant] {
        report.map { $0.file.tenantsOfFile + $0.overridden.tenantsOfFile } ?? []
    }

    /// A value of `mntr`; nil if the member has not reported it.
    func metric(_ key: String) -> Double? { facts?.now.values?[key].flatMap { Double($0) } }
}
