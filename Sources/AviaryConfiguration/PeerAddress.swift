package import AviaryWire
package import Zab

/// The addresses at which other members reach a member. A multi-homed member has several per port.
package struct PeerAddress: Hashable, Sendable {
    /// A host name or address, and a port. Names are resolved again each time they are used.
    package struct Endpoint: Hashable, Sendable, CustomStringConvertible {
        package let host: String
        package let port: Int

        package init(_ host: String, _ port: Int) {
            self.host = host
            self.port = port
        }

        /// Parses `host:port`, with an IPv6 address in brackets; nil for anything else.
        package init?(_ text: ByteString) {
            let text = text.description
            guard let colon = text.lastIndex(of: ":"),
                let port = Int(text[text.index(after: colon)...]),
                (1...65_535).contains(port)
            else { return nil }
            var host = text[..<colon]
            if host.hasPrefix("["), host.hasSuffix("]") { host = host.dropFirst().dropLast() }
            if host.isEmpty { return nil }
            self.init(String(host), port)
        }

        package var description: String {
            host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)"
        }

        /// Whether the host is a wildcard address, which identifies no machine.
        package var isWildcard: Bool {
            host == "0.0.0.0" || host == "::" || host == "0:0:0:0:0:0:0:0"
        }
    }

    package let id: ServerID
    package var quorum: [Endpoint]
    package var election: [Endpoint]

    package init(id: ServerID, quorum: [Endpoint], election: [Endpoint]) {
        precondition(!quorum.isEmpty, "a member has an address for its quorum port")
        precondition(!election.isEmpty, "a member has an address for its election port")
        self.id = id
        self.quorum = quorum
        self.election = election
    }

    package var isWildcard: Bool { quorum.allSatisfy(\.isWildcard) }
}

extension Membership {
    /// The members' addresses, corrected from the previous addresses in `known`.
    ///
    /// If another member is listed with a wildcard address, which cannot be connected to, its
    /// previous host is used. If this server was listening on a wildcard address, it continues to.
    /// If this server has been removed from the ensemble, it keeps its previous address.
    package func peerAddresses(observerMasterPort: Int, known: [PeerAddress]) -> [PeerAddress] {
        let listed = peerAddresses(observerMasterPort: observerMasterPort).map { address in
            guard let before = known.first(where: { $0.id == address.id }),
                address.id == server ? before.isWildcard : address.isWildcard
            else { return address }
            return PeerAddress(
                id: address.id,
                quorum: before.quorum.map { .init($0.host, address.quorum[0].port) },
                election: before.election.map { .init($0.host, address.election[0].port) })
        }
        return listed + known.filter { $0.id == server && !listed.contains { $0.id == server } }
    }

    /// The addresses of the committed and the proposed members.
    ///
    /// - Parameter masterPort: the port that observers connect to instead of the quorum port; 0 for
    ///   none.
    package func peerAddresses(observerMasterPort masterPort: Int = 0) -> [PeerAddress] {
        let new = (proposed?.members ?? []).filter { committed.member($0.id) == nil }
        return (committed.members + new).map { member in
            let port = isObserver && masterPort > 0 && member.id != server ? masterPort : nil
            return PeerAddress(
                id: member.id,
                quorum: member.addresses.map { .init($0.host, port ?? $0.quorumPort) },
                election: member.addresses.map { .init($0.host, $0.electionPort) })
        }
    }
}
