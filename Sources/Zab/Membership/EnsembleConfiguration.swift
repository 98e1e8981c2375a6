package import AviaryWire

/// The members of an ensemble and their roles: the part of a configuration that all members share.
package struct EnsembleConfiguration: Sendable, Hashable {
    package struct Member: Sendable, Hashable {
        package let id: ServerID
        /// One or more, sorted by host and ports.
        package let addresses: [QuorumAddress]
        /// An observer receives commits but does not vote.
        package let isObserver: Bool
        /// The address for clients, if the member's `server.N` line specifies it.
        package let clientAddress: ClientAddress?
        /// The address for TLS clients. It is set only if an operator wrote it in the `server.N`
        /// line, and never from `secureClientPort`, because ZooKeeper 3.9 and earlier releases of
        /// Aviary cannot parse such a line.
        package let secureClientAddress: ClientAddress?

        /// - Precondition: there is an address.
        package init(
            id: ServerID, addresses: [QuorumAddress], isObserver: Bool = false,
            clientAddress: ClientAddress? = nil, secureClientAddress: ClientAddress? = nil
        ) {
            precondition(!addresses.isEmpty, "a member can be reached")
            self.id = id
            self.addresses = addresses.sorted {
                ($0.host, $0.quorumPort, $0.electionPort)
                    < ($1.host, $1.quorumPort, $1.electionPort)
            }
            self.isObserver = isObserver
            self.clientAddress = clientAddress
            self.secureClientAddress = secureClientAddress
        }
    }

    /// The host and ports to which other members connect.
    package struct QuorumAddress: Sendable, Hashable {
        /// A name or an address, without brackets; IPv6 in Java's form.
        package let host: String
        package let quorumPort: Int
        package let electionPort: Int

        package init(host: String, quorumPort: Int, electionPort: Int) {
            self.host = HostText.canonical(host)
            self.quorumPort = quorumPort
            self.electionPort = electionPort
        }

        /// The election address, formatted as in an election connection's initial message.
        package var electionText: String { HostText.text(host, ports: electionPort) }
    }

    package struct ClientAddress: Sendable, Hashable {
        /// A name or an address, without brackets; `0.0.0.0` for all interfaces.
        package let host: String
        package let port: Int

        package init(host: String = "0.0.0.0", port: Int) {
            self.host = HostText.canonical(host)
            self.port = port
        }

        package var text: String { HostText.text(host, ports: port) }
    }

    /// A group of a hierarchical quorum.
    package struct Group: Sendable, Hashable {
        package let id: Int64
        /// Sorted.
        package let servers: [ServerID]

        package init(id: Int64, servers: [ServerID]) {
            self.id = id
            self.servers = servers.sorted()
        }
    }

    /// Sorted by id.
    package let members: [Member]
    /// Sorted by id; empty for a simple majority quorum.
    package let groups: [Group]
    /// Empty without groups. With groups, every voter's weight, and any weights given for
    /// observers.
    package let weights: [ServerID: Int64]
    /// The zxid of the reconfig that created it; zero if an operator wrote it.
    package let version: Zxid
    /// The configuration's text, as members exchange it and as `/zookeeper/config` holds it.
    package let text: ByteString

    /// - Parameters:
    ///   - weights: the weights that differ from 1. Ignored without groups.
    ///   - text: the text as received; nil generates it in ZooKeeper's format.
    package init(
        members: [Member], groups: [Group] = [], weights: [ServerID: Int64] = [:],
        version: Zxid = .zero, text: ByteString? = nil
    ) {
        self.members = members.sorted { $0.id < $1.id }
        self.groups = groups.sorted { $0.id < $1.id }
        var all = groups.isEmpty ? [:] : weights
        for member in members where !member.isObserver && !groups.isEmpty {
            all[member.id] = weights[member.id] ?? 1
        }
        self.weights = all
        self.version = version
        self.text = text ?? Self.text(of: self.members, self.groups, all, version)
    }

    /// A configuration with placeholder addresses, each on a host named after the server id.
    package init(
        voters: [ServerID], observers: [ServerID] = [], groups: [Group] = [],
        weights: [ServerID: Int64] = [:], version: Zxid = .zero
    ) {
        let members = (voters + observers).map { id in
            Member(
                id: id,
                addresses: [.init(host: "server\(id)", quorumPort: 2888, electionPort: 3888)],
                isObserver: !voters.contains(id))
        }
        self.init(members: members, groups: groups, weights: weights, version: version)
    }

    /// The members that are not observers, sorted.
    package var voters: [ServerID] { members.filter { !$0.isObserver }.map(\.id) }

    /// - Complexity: O(*n*) in the number of members.
    package func member(_ id: ServerID) -> Member? { members.first { $0.id == id } }

    /// The quorum verifier for this configuration.
    ///
    /// - Precondition: there is a voter, and every voter is in one group if there are groups.
    package var verifier: QuorumVerifier {
        if groups.isEmpty { return QuorumVerifier(majorityOf: voters) }
        return QuorumVerifier(
            groups: groups.map { group in
                QuorumVerifier.Group(group.servers.map { .init($0, weight: weights[$0] ?? 1) })
            })
    }

    /// The maximum text length that fits into an election notification.
    package static let maximumTextBytes = Notification.maximumLength - 44

    /// A copy of this configuration with another version.
    package func versioned(_ version: Zxid) -> EnsembleConfiguration {
        EnsembleConfiguration(members: members, groups: groups, weights: weights, version: version)
    }

    func sharesAddress(with other: EnsembleConfiguration) -> Bool {
        let theirs = other.members.flatMap(\.addresses)
        return members.flatMap(\.addresses).contains(where: theirs.contains)
    }

    /// Whether the same servers are members, in the same roles and with the same votes. Host names
    /// may differ between the two configurations.
    package func hasSameVotes(as other: EnsembleConfiguration) -> Bool {
        members.map(\.id) == other.members.map(\.id) && voters == other.voters
            && groups == other.groups && weights == other.weights
    }
}

extension EnsembleConfiguration.Member {
    /// The endpoints that must be unique among members, as comparable text.
    ///
    /// Loopback and wildcard client addresses are left out.
    package func endpoints() -> [String] {
        let quorum =
            addresses
            .flatMap {
                [
                    HostText.text($0.host.lowercased(), ports: $0.quorumPort),
                    HostText.text($0.host.lowercased(), ports: $0.electionPort),
                ]
            }
        let clients = [clientAddress, secureClientAddress].compactMap(\.self)
            .filter { !HostText.isLocal(canonical: $0.host) }
        return quorum + clients.map { HostText.text($0.host.lowercased(), ports: $0.port) }
    }

    /// The value of the member's `server.N` line.
    ///
    /// Source: QuorumPeer.QuorumServer.toString, ZooKeeper 3.10.
    package var text: String {
        let addresses = addresses.map {
            HostText.text($0.host, ports: $0.quorumPort, $0.electionPort)
        }
        let role = isObserver ? "observer" : "participant"
        let clients =
            secureClientAddress.map { [clientAddress?.text ?? "", $0.text] }
            ?? clientAddress.map { [$0.text] } ?? []
        return ([addresses.joined(separator: "|") + ":" + role] + clients).joined(separator: ";")
    }
}
