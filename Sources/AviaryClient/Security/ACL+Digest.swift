import AviaryDigests
public import AviaryWire

#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

extension ACL {
    /// An ACL entry for clients that authenticate with the `digest` scheme as this user with this
    /// password.
    public static func digest(
        _ permissions: Permissions, user: String, password: String
    ) -> ACL {
        let hash = Data(Digests.sha1(Array("\(user):\(password)".utf8))).base64EncodedString()
        return ACL(permissions, "digest", ByteString("\(user):\(hash)"))
    }
}
