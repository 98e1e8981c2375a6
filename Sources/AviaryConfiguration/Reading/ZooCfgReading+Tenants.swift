import AviaryCore
import AviaryWire

/// The keys `tenant.NAME.FIELD`.
extension ZooCfgReading {
    static var tenantLimits: [String: WritableKeyPath<Tenant, Int>] {
        [
            "requestsPerSecond": \.requestsPerSecond, "bytesPerSecond": \.bytesPerSecond,
            "connections": \.connections, "watches": \.watches, "ephemerals": \.ephemerals,
        ]
    }

    mutating func takeTenants(_ entries: [PropertiesText.Entry]) throws(ConfigurationError) {
        var fields: [String: [String: PropertiesText.Entry]] = [:]
        let known = ["identity", "path"] + Self.tenantLimits.keys.sorted()
        for entry in entries {
            let parts = entry.key.split(separator: ".", omittingEmptySubsequences: false)
            guard parts.count == 3, Self.isTenantName(parts[1]), known.contains(String(parts[2]))
            else {
                throw refusal(
                    entry,
                    "is not tenant.NAME.FIELD; NAME has up to \(Self.maximumTenantNameLength) letters, "
                        + "digits or underscores, and FIELD is one of \(known.joined(separator: ", "))"
                )
            }
            if entry.value.contains(" #") {
                advise(entry, "includes the # and what follows; a comment needs a line of its own")
            }
            fields[String(parts[1]), default: [:]][String(parts[2])] = entry
            if configuration.core.tenants.count + fields.count > Tenant.maximumCount {
                throw refusal(entry, "is one tenant too many; the limit is \(Tenant.maximumCount)")
            }
        }
        for (name, own) in fields.sorted(by: { $0.key < $1.key }) {
            let tenant = try tenant(name, own)
            configuration.core.tenants.append(tenant)

            if case .identity(let identity) = tenant.scope, let entry = own["identity"],
                !entry.value.contains(" #"), let doubt = identity.doubt
            {
                advise(entry, "may not limit the intended user: it \(doubt)")
            }
        }
    }

    private static let maximumTenantNameLength = 64

    /// The name is restricted because it becomes part of `mntr` keys.
    private static func isTenantName(_ name: Substring) -> Bool {
        (1...maximumTenantNameLength).contains(name.count)
            && name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "_") }
    }

    private func tenant(_ name: String, _ fields: [String: PropertiesText.Entry])
        throws(ConfigurationError) -> Tenant
    {
        guard let entry = fields["identity"] ?? fields["path"] else {
            throw missing("tenant.\(name).identity or tenant.\(name).path", in: fields)
        }
        if let path = fields["path"], let other = fields["identity"] ?? fields["connections"] {
            let advice =
                fields["identity"] == nil ? "it needs a tenant by identity" : "keep one of the two"
            throw refusal(other, "cannot be combined with \(path.key); \(advice)")
        }
        let scope =
            fields["path"] == nil ? .identity(try identity(in: entry)) : try subtreeScope(entry)
        if let twin = configuration.core.tenants.first(where: { $0.scope == scope }) {
            throw refusal(entry, "is already the tenant \(twin.name)")
        }
        var tenant = Tenant(name: name, scope: scope)
        for (field, keyPath) in Self.tenantLimits.sorted(by: { $0.key < $1.key }) {
            guard let limit = fields[field] else { continue }
            tenant[keyPath: keyPath] = try number(limit, Setting.natural, "a limit", "1000")
        }
        return tenant
    }

    private func missing(_ keys: String, in fields: [String: PropertiesText.Entry])
        -> ConfigurationError
    {
        ConfigurationError(
            file: file, line: fields.values.map(\.line).min(),
            reason: "\(keys) must say whom the tenant's limits apply to")
    }

    private func subtreeScope(_ entry: PropertiesText.Entry) throws(ConfigurationError)
        -> Tenant.Scope
    {
        let path = Array(entry.value.utf8)
        guard path.count > 1, path.raw.isValidPath, path.raw.parentLength == 0 else {
            throw refusal(entry, "is not a top-level path; write one as in \(entry.key)=/orders")
        }
        return .subtree(ByteString(Array(path.dropFirst())))
    }

    func identity(in entry: PropertiesText.Entry) throws(ConfigurationError) -> Identity {
        let parts = entry.value.split(separator: ":", maxSplits: 1).map { ByteString(String($0)) }
        guard parts.count == 2, Identity(scheme: parts[0], id: parts[1]).isWellFormed else {
            throw refusal(
                entry,
                "is not an identity; write it as in an ACL, without permissions: x509:CN=app,O=orders, "
                    + "sasl:app, digest:app:HASH, ip:10.0.0.0/8 or world:anyone")
        }
        let separators = entry.value.replacing("\\,", with: "")
        if parts[0] == "x509", separators.contains(", ") {
            throw refusal(
                entry, "matches no certificate; write the name without spaces after its commas")
        }
        return Identity(scheme: parts[0], id: parts[1])
    }
}
