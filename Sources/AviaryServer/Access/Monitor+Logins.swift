package import AviaryCore
package import AviaryWire

extension Monitor {
    /// Checks a credential as a session's auth packet is checked.
    ///
    /// - Parameter own: the caller's current identities.
    /// - Returns: the added identities; nil if the credential is rejected.
    /// - Throws: if the login is throttled.
    package func logIn(
        scheme: ByteString, auth: [UInt8]?, from remote: RemoteAddress, own: [Identity]
    ) throws(AccessRefusal) -> [Identity]? {
        let added = read { $0.identities(scheme: scheme, auth: auth, from: remote, own: own) }
        let isAdmitted = driver.enter { core, effects, now in
            core.admitAuthPacket(added, scheme: scheme, from: remote, at: now, into: &effects)
        }
        guard isAdmitted else { throw Self.throttled }
        return added
    }

    /// Checks the password of a DIGEST-MD5 user, with the same results.
    package func logIn(saslUser user: String, password: String, from remote: RemoteAddress)
        throws(AccessRefusal) -> [Identity]?
    {
        let sasl = read { $0.sasl }
        let isCorrect = sasl.isCorrect(user: user, password: password)
        let attempt = LoginAttempt(
            scheme: "sasl", user: isCorrect == nil ? "" : ByteString(user),
            credential: ByteString("\(user):\(password)"), from: remote)
        guard admit(attempt, isCorrect: isCorrect == true) else { throw Self.throttled }
        return isCorrect == true ? sasl.identities(of: ByteString(user)) : nil
    }

    private static let throttled = AccessRefusal(
        kind: .busy, message: "too many logins from this address have failed; try again")
}
