package import AviaryWire

/// Maps a client certificate to identities.
///
/// Source: X509AuthenticationProvider, ZooKeeper 3.9.5.
package struct X509Policy: Sendable {
    /// `X509AuthenticationProvider.superUser`: a client whose certificate has this subject bypasses
    /// all access checks.
    package var superUser: ByteString?

    /// Whether ACLs may use the `x509` scheme. Apache enables it only with `secureClientPort`.
    package var isInACLs: Bool

    package init(superUser: ByteString? = nil, isInACLs: Bool = true) {
        self.superUser = superUser
        self.isInACLs = isInACLs
    }

    static let scheme: ByteString = "x509"

    /// The normalized form of a valid distinguished name. Names are compared as text, so only the
    /// normalized form can match a certificate. Nil if the name is already normalized or its
    /// normalized form is unknown.
    package static func usualForm(of name: ByteString) -> ByteString? {
        let usual = DistinguishedNameSyntax.usualForm(of: name)
        return usual == name ? nil : usual
    }

    func identities(of name: ByteString) -> [Identity] {
        let identity = Identity(scheme: Self.scheme, id: name)
        return name == superUser ? [identity, .superUser] : [identity]
    }
}
