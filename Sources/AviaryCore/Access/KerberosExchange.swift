package import AviaryWire

/// One client's login by SASL GSSAPI. Its steps read and write files, so the driver runs them outside
/// the core.
package protocol KerberosExchange: Sendable {
    /// Processes the client's next token. `completion` may run on any thread.
    func step(_ token: [UInt8], then completion: @escaping @Sendable (KerberosStep) -> Void)
}

package enum KerberosStep: Hashable, Sendable {
    case challenge([UInt8])
    case authenticated(user: ByteString)
    case refused(reason: String)
    /// The token was not checked, because too many other tokens are waiting to be checked.
    case busy
}

/// The state of a connection's Kerberos login.
enum KerberosState: Sendable {
    /// No Kerberos token has been received.
    case unused
    /// Waiting for the next token.
    indirect case idle(any KerberosExchange)
    /// The driver is checking a token. Until it finishes, the connection's later frames are not
    /// processed.
    indirect case checking(any KerberosExchange, xid: Int32, token: [UInt8])

    var isChecking: Bool { if case .checking = self { true } else { false } }
}
