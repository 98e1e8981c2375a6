import AviaryDigests
import AviaryText
import AviaryWire

/// A new password for the pages that servers have for browsers, which know no certificate there.
struct SuperPassword {
    /// Below the ensemble's directory.
    static let file =
        SecuredEnsemble.folder(ofClient: SecuredEnsemble.administrator) + "/password.txt"
    static let user = "super"
    private static let byteCount = 16

    let text = Hexadecimal.secret(byteCount: byteCount)

    /// What servers know of it.
    var digest: String {
        let hash = Digests.sha1(Array("\(Self.user):\(text)".utf8))
        return "\(Self.user):\(Base64.encode(hash))"
    }
}
