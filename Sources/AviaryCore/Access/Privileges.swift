package import AviaryWire

/// The identities to which the configuration gives more than ACLs do, or less. Only administrators
/// can change them.
package struct Privileges: Hashable, Sendable {
    /// The administrators besides the superusers.
    package var administrators: [Identity] = []
    package var grants: [FeedGrant] = []
    /// `blockedIdentities`.
    package var blocked: Set<Identity> = []

    package init() {}

    package func includesAdministrator(_ identities: [Identity]) -> Bool {
        identities.contains { $0 == .superUser || administrators.contains($0) }
    }

    /// The identity for which a caller is blocked; nil if there is none, or it is an administrator.
    package func blocked(among identities: [Identity]) -> Identity? {
        if blocked.isEmpty || includesAdministrator(identities) { return nil }
        return identities.first(where: blocked.contains)
    }

    /// The administrators and the grantees.
    package var identities: [Identity] { administrators + grants.map(\.identity) }
}

extension Identity {
    /// Whether a caller needs a password, a ticket or a key to have this identity.
    package var isAuthenticated: Bool { ["digest", "sasl", "x509"].contains(scheme) }

    /// The identity for a message, without a password's hash.
    package var redactedText: String {
        "\(scheme):"
            + String(decoding: (digestUser ?? id).bytes.prefix(256), as: UTF8.self).onOneLine
    }

    /// The identity as `zoo.cfg` spells it, with a placeholder for a password's hash.
    package var redactedSetting: String {
        let escaped = redactedText.map { $0 == "\\" ? "\\\\" : String($0) }.joined()
        return escaped + (scheme == "digest" ? ":HASH" : "")
    }
}
