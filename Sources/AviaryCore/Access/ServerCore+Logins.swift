package import AviaryWire

/// The parts of a login that the driver performs: TLS, Kerberos and HTTP.
extension ServerCore {
    /// Applies the login throttle to an attempt. Every password check must call this.
    ///
    /// - Returns: false if the attempt is throttled. The caller then must not reveal whether it was correct.
    package mutating func admit(
        _ attempt: LoginAttempt, isCorrect: Bool, at now: Now, into output: inout StepEffects
    ) -> Bool {
        enter(&output, at: now)
        defer { leave(&output) }
        return authenticator.admit(attempt, isCorrect: isCorrect, &context)
    }

    /// Throttles an auth packet. `identities` is nil if the packet was refused.
    package mutating func admitAuthPacket(
        _ identities: [Identity]?, scheme: ByteString, from remote: RemoteAddress, at now: Now,
        into output: inout StepEffects
    ) -> Bool {
        enter(&output, at: now)
        defer { leave(&output) }
        return authenticator.admitAuthPacket(
            identities, scheme: scheme, from: remote, knownDigests, &context)
    }

    /// Counts a rejected certificate or Kerberos ticket. These cannot be guessed, so they are not
    /// throttled.
    package mutating func countRefusedCredential() { context.statistics.authFailures += 1 }

    var knownDigests: KnownDigests {
        KnownDigests(configured: authenticator.configuredDigests, rootACL: tree.acl(of: .root))
    }

    /// See `KnownDigests.isCorrect`.
    package func isCorrect(digest identity: Identity) -> Bool? { knownDigests.isCorrect(identity) }

    /// Records that a connection has completed its TLS handshake.
    ///
    /// - Parameter name: the subject of the client's certificate, in Java's format; nil if the
    ///   client presented none.
    package mutating func secured(_ id: ConnectionID, certificate name: ByteString?) {
        guard connections.contains(id) else { return }
        if !exchange(&connections[id.slot].isEncrypted, with: true) {
            connections.encryptedCount += 1
        }
        if let name {
            connections[id.slot].add(
                authenticator.authentication.x509.identities(of: name), settings)
        }
    }

    /// The token check that a `StepEffects.Notice.kerberosToken` asks the driver to run; nil if the
    /// connection has ended.
    package func kerberosCheck(
        of id: ConnectionID
    ) -> (exchange: any KerberosExchange, token: [UInt8], remote: RemoteAddress)? {
        guard connections.contains(id),
            case .checking(let exchange, _, let token) = connections[id.slot].kerberos
        else { return nil }
        return (exchange, token, connections[id.slot].remote)
    }

    /// Replies to the client with the result of a token check, and resumes the connection.
    package mutating func finishKerberosCheck(
        of id: ConnectionID, _ step: KerberosStep, at now: Now, into output: inout StepEffects
    ) {
        enter(&output, at: now)
        defer { leave(&output) }
        guard connections.contains(id) else { return }
        withOutbox(of: id.slot) { core, reply in
            core.authenticator.finishKerberosCheck(
                on: id.slot, step, reply: &reply, &core.connections, &core.context)
        }
    }
}
