import AviaryCore
package import AviaryWire

extension ServerConfiguration {
    /// Whether an ordinary client could make itself an owner of `/`, and then act from another host as an
    /// administrator on the admin port.
    package func isAdminPortClaimable(rootACL: [ACL]) -> Bool {
        guard privileges.administrators == nil, admin.isOpenToOtherHosts, hasRemoteAdminLogin
        else { return false }
        let applications =
            security.initialTree.saslOwners
            + [security.letAnySaslUserDoX].compactMap { $0.map { ByteString($0) } }
        return core.skipACL
            || rootACL.contains { entry in
                let isShared =
                    !entry.identity.isAuthenticated
                    || entry.identity.scheme == "sasl" && applications.contains(entry.identity.id)
                return isShared && entry.permissions.contains(.admin)
            }
    }

    /// Whether a user on another host can log in to the admin port, by a scheme that suffices.
    package var hasRemoteAdminLogin: Bool {
        var schemes: [ByteString] = security.digestEnabled ? ["digest"] : []
        if adminKeys != nil, security.hasSASL { schemes.append("sasl") }
        if adminKeys != nil, admin.needsClientCertificate { schemes.append("x509") }
        let required = security.requiredSchemes
        return schemes.contains {
            required.isEmpty || required.contains("ip") || required.contains($0)
        }
    }
}
