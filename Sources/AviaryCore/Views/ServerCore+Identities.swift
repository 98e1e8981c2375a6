package import AviaryWire

/// Authentication of HTTP callers, who have no client connection.
extension ServerCore {
    /// The identities that credentials grant, as for a client's auth packet; nil if they are
    /// refused.
    ///
    /// - Parameter own: the caller's current identities.
    package func identities(
        scheme: ByteString, auth: [UInt8]?, from remote: RemoteAddress, own: [Identity]
    ) -> [Identity]? {
        authenticator.authentication.identities(
            scheme: scheme, auth: auth, remote: remote, own: own)
    }

    package func identities(ofCertificate name: ByteString) -> [Identity] {
        authenticator.authentication.x509.identities(of: name)
    }

    package var sasl: SASLPolicy { authenticator.authentication.sasl }

    /// How many nodes have an ACL that names one of the identities.
    package func nodeCount(naming identities: [Identity]) -> Int {
        tree.acls.useCount(naming: identities)
    }

    /// Adds identities that were established outside the connection, and exempts it from enforced
    /// authentication.
    package mutating func identify(_ id: ConnectionID, as identities: [Identity]) {
        guard connections.contains(id) else { return }
        connections[id.slot].isVisitor = true
        connections[id.slot].add(identities, settings)
    }
}

extension Identity {
    package var isSuperUser: Bool { self == .superUser }
}
