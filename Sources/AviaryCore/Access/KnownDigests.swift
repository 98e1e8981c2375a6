import AviaryWire

/// The digests that a server can verify: those of its configuration, and any in the ACL of `/`.
struct KnownDigests: Sendable {
    let configured: [Identity]
    let rootACL: [ACL]

    /// Whether a known user's digest is correct; nil for any other user.
    ///
    /// The ACL does not count for a configured user. A client could otherwise put its guesses there,
    /// and try them without being throttled.
    func isCorrect(_ identity: Identity) -> Bool? {
        let user = identity.digestUser
        if configured.contains(where: { $0.digestUser == user }) {
            return configured.contains(identity)
        }
        guard rootACL.contains(where: { $0.identity.digestUser == user }) else { return nil }
        return rootACL.contains { $0.identity == identity }
    }

    /// The identities without their password hashes. The digest scheme accepts any password, so a
    /// known user with a wrong password gets the scheme `unverified`, to expose impersonation.
    func redacted(_ identities: [Identity]) -> [Identity] {
        identities.map { identity in
            guard let user = identity.digestUser else { return identity }
            let isImpostor = isCorrect(identity).map(!) ?? (user == "super")
            return Identity(scheme: isImpostor ? "unverified" : identity.scheme, id: user)
        }
    }
}
