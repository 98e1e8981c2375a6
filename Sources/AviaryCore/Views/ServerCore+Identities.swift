package import AviaryWire

/// Those who ask by HTTP, and have no connection of their own here.
extension ServerCore {
    /// The identities that follow from what somebody says, as from an auth packet of a client. Nil: it is refused.
    ///
    /// - Parameter own: those that the asker has already.
    package func identities(
        scheme: ByteString, auth: [UInt8]?, from remote: RemoteAddress, own: [Identity]
    ) -> [Identity]? {
        authentication.identities(scheme: scheme, auth: auth, remote: remote, own: own)
    }

    package func identities(ofCertificate name: ByteString) -> [Identity] {
        authentication.x509.identities(of: name)
    }

    package var sasl: SASLPolicy { authentication.sasl }

    /// Whether these are the superuser's, or the ACL of `/` names them with all permissions. That it grants
    /// everybody everything, as it does unless somebody has changed it, makes nobody an administrator.
    package func isAdministrator(_ identities: [Identity]) -> Bool {
        identities.contains(.superUser)
            || preparer.access.granted(tree.acl(of: .root), toNamed: identities)
                .isSuperset(of: .all)
    }

    /// How many nodes have an ACL that names one of the identities.
    package func nodeCount(naming identities: [Identity]) -> Int {
        tree.acls.useCount(naming: identities)
    }

    /// The client of a connection is known by another way than what it sends, and may ask.
    package mutating func identify(_ id: ConnectionID, as identities: [Identity]) {
        guard connections.contains(id) else { return }
        connections[id.slot].isVisitor = true
        add(identities, to: id.slot)
    }
}

extension Identity {
    package var isSuperUser: Bool { self == .superUser }
}
