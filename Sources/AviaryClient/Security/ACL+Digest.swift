import AviaryDigests
public import AviaryWire

extension ACL {
    /// An ACL entry for clients that authenticate with the `digest` scheme as this user with this
    /// password.
    public static func digest(
        _ permissions: Permissions, user: String, password: String
    ) -> ACL {
        let hash = Base64.encode(Digests.sha1(Array("\(user):\(password)".utf8)))
        return ACL(permissions, "digest", ByteString("\(user):\(hash)"))
    }
}
