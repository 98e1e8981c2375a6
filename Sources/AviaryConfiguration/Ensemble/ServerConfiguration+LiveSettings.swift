package import AviaryCore
import AviaryDigests
import AviaryWire

/// Merges a server's file with the ensemble's settings.
extension ServerConfiguration: SettingsSource {
    package func settings(with node: [UInt8]) -> LiveSettings {
        let reading = NodeReading(String(decoding: node, as: UTF8.self))
        let shared = reading.configuration
        var report = EnsembleSettings.Report()
        report.node = reading.lines
        report.skipped = reading.problems.map(\.description)

        // Neither source can undo a protection that the other asks for.
        var live = LiveSettings(core)
        live.aclInheritance = ACLInheritance(
            core.aclInheritance.paths + shared.core.aclInheritance.paths)
        live.enforceQuota = core.enforceQuota || shared.core.enforceQuota
        if !core.aclInheritance.paths.isEmpty {
            report.file["acl.inherit"] = core.aclInheritance.text
        }
        if core.enforceQuota { report.file["enforceQuota"] = "true" }

        live.tenants = tenants(after: shared.core.tenants, &report)
        live.privileges.administrators = privileges.administrators
        live.privileges.grants = grants(after: shared.privileges.grants, &report)
        live.privileges.blocked = blocked(after: shared.privileges.blocked, &report)

        live.skipped = report.skipped
        live.origins = report.text
        return live
    }

    /// Whether an identity is a superuser's, or is in `administrators`.
    func isAdministrator(_ identity: Identity) -> Bool {
        let name = "\(identity.id)"
        let isSuperuser =
            switch identity.scheme {
            case "x509": name == security.x509SuperUser
            case "sasl": security.superUsers.contains(name)
            default: name == security.superDigest?.exposed
            }
        return isSuperuser || privileges.administrators.contains(identity)
    }

    /// The node's tenants, and those of the file that have another name and another scope.
    private func tenants(after shared: [Tenant], _ report: inout EnsembleSettings.Report)
        -> [Tenant]
    {
        let names = Set(shared.map(\.name))
        let scopes = Set(shared.map(\.scope))
        var tenants = shared
        for tenant in core.tenants {
            if names.contains(tenant.name) || scopes.contains(tenant.scope) {
                report.overridden.add(tenant)
            } else if tenants.count < Tenant.maximumCount {
                tenants.append(tenant)
                report.file.add(tenant)
            } else {
                report.overridden.add(tenant)
                report.skipped.append(
                    "the file's tenant \(tenant.name) is one too many; the limit is "
                        + "\(Tenant.maximumCount), with those of \(EnsembleSettings.path)")
            }
        }
        return tenants.sorted { $0.name < $1.name }
    }

    private func grants(after shared: [FeedGrant], _ report: inout EnsembleSettings.Report)
        -> [FeedGrant]
    {
        let names = Set(shared.map(\.name))
        var grants = shared
        for grant in privileges.grants {
            if names.contains(grant.name) {
                report.overridden.add(grant)
            } else {
                grants.append(grant)
                report.file.add(grant)
            }
        }
        return grants
    }

    /// Members may have different administrators. One that is blocked here must not lift the other blocks.
    private func blocked(after shared: Set<Identity>, _ report: inout EnsembleSettings.Report)
        -> Set<Identity>
    {
        let administrators = shared.filter(isAdministrator)
        for name in administrators.map(\.shownSetting).sorted() {
            report.skipped.append(
                "\(EnsembleSettings.path): \(EnsembleSettings.blockedKey) has \(name.onOneLine), "
                    + "but an administrator cannot be blocked")
        }
        report.file.blockedIdentities = privileges.blocked.map(\.shownSetting).sorted()
        return privileges.blocked.union(shared.subtracting(administrators))
    }
}

extension EnsembleSettings {
    fileprivate mutating func add(_ tenant: Tenant) {
        let prefix = "tenant.\(tenant.name)."
        switch tenant.scope {
        case .identity(let identity): self[prefix + "identity"] = identity.shownSetting
        case .subtree(let name): self[prefix + "path"] = "/\(name)"
        }
        for (field, limit) in ZooCfgReading.tenantLimits where tenant[keyPath: limit] > 0 {
            self[prefix + field] = "\(tenant[keyPath: limit])"
        }
    }

    fileprivate mutating func add(_ grant: FeedGrant) {
        self["feed.\(grant.name).identity"] = grant.identity.shownSetting
        self["feed.\(grant.name).path"] = "\(grant.path)"
    }
}

extension Identity {
    /// The identity as a key's value, with a placeholder for a password's hash.
    fileprivate var shownSetting: String {
        scheme == "digest" ? "\(redactedText):HASH" : settingText
    }
}
