import AviaryDigests
import AviaryText
import AviaryWire

/// A generated superuser password for the web console, where browsers have no client certificate.
struct SuperPassword {
    /// The password file, relative to the ensemble's directory.
    static let file =
        SecuredEnsemble.folder(ofClient: SecuredEnsemble.administrator) + "/password.txt"
    static let user = "super"
    private static let byteCount = 16

    let text = Hexadecimal.secret(byteCount: byteCount)

    /// The `superDigest` that servers are configured with.
    var digest: String {
        let hash = Digests.sha1(Array("\(Self.user):\(text)".utf8))
        return "\(Self.user):\(Base64.encode(hash))"
    }
}
