/// A failure of the Kerberos library, or a token that breaks the rules of SASL GSSAPI.
package struct KerberosError: Error, Hashable, CustomStringConvertible {
    package let description: String

    package init(_ description: String) {
        self.description = description
    }
}
