import AviaryWire

/// The digests that a server can verify: the superuser's, and any in the ACL of `/`.
struct KnownDigests: Sendable {
    let superDigest: ByteString?
    let rootACL: [ACL]

    /// Whether a known user's digest is correct; nil for any other user.
    func isCorrect(_ identity: Identity) -> Bool? {
        let superuser = superDigest.map { [Identity(scheme: "digest", id: $0)] }
        let known = (superuser ?? []) + rootACL.map(\.identity)
        if known.contains(identity) { return true }
        let user = identity.digestUser
        return known.contains { $0.digestUser == user } ? false : nil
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
