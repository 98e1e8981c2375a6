import AviaryClient
import AviaryWire
import Zab

/// Finds the client port of a member from its `server.N` line and the addresses that the operator
/// gave. A line may lack the TLS port, the plaintext port, or both.
struct MemberLocator: Sendable {
    struct Endpoint: Sendable, Hashable {
        let host: Host
        let isEncrypted: Bool
        /// Whether the port was derived from another member's, in which case a failure says nothing
        /// about this member.
        var isGuess = false
    }

    let configuration: EnsembleConfiguration
    /// The server that supplied the member list. A wildcard address in the list refers to this
    /// server's host.
    let source: Host
    let isEncrypted: Bool

    /// A member's candidate endpoints, in the order in which to try them.
    func endpoints(of member: EnsembleConfiguration.Member) -> [Endpoint] {
        let listed = listedAddress(of: member).map { Endpoint(host: $0, isEncrypted: false) }
        if let listed, !isEncrypted { return [listed] }
        if isEncrypted, let secure = listedAddress(of: member, isEncrypted: true) {
            return [Endpoint(host: secure, isEncrypted: true), listed].compactMap(\.self)
        }
        let guess = guessedPort(of: member).map {
            Endpoint(
                host: Host(name: hostName(of: member), port: $0), isEncrypted: isEncrypted,
                isGuess: true)
        }
        return [guess, listed].compactMap(\.self)
    }

    /// The address in the member's line, unless that is the loopback address of another machine.
    func listedAddress(of member: EnsembleConfiguration.Member, isEncrypted: Bool = false) -> Host?
    {
        guard let client = isEncrypted ? member.secureClientAddress : member.clientAddress else {
            return nil
        }
        let own = hostName(of: member)
        if HostText.isWildcard(canonical: client.host) { return Host(name: own, port: client.port) }
        if HostAddresses.isLoopback(client.host), !HostAddresses.isLoopback(own) { return nil }
        return Host(name: client.host, port: client.port)
    }

    /// The candidate on this host, if there is exactly one.
    func onlyMember(on host: Host, among candidates: [EnsembleConfiguration.Member]) -> ServerID? {
        let name = HostText.canonical(host.name)
        let members = candidates.filter { member in
            hostName(of: member) == host.name || member.addresses.contains { $0.host == name }
        }
        return members.count == 1 ? members[0].id : nil
    }

    /// Whether a member is expected to serve clients at this address.
    func hasMember(at host: Host) -> Bool {
        configuration.members.flatMap(endpoints).contains { $0.host.isSame(as: host) }
    }

    /// Whether the two lists have a quorum address in common.
    func sharesMember(with other: MemberLocator) -> Bool {
        let others = other.quorumAddresses
        return quorumAddresses.contains { own in others.contains { $0.isSame(as: own) } }
    }

    private var quorumAddresses: [Host] {
        let isRemote = !source.isSocket && !HostAddresses.isLoopback(source.name)
        return configuration.members.map { member in
            let name = hostName(of: member)
            return Host(
                name: isRemote && HostAddresses.isLoopback(name) ? source.name : name,
                port: member.addresses[0].quorumPort)
        }
    }

    private func hostName(of member: EnsembleConfiguration.Member) -> String {
        let host = member.addresses[0].host
        return HostText.isWildcard(canonical: host) && !source.isSocket ? source.name : host
    }

    private func guessedPort(of member: EnsembleConfiguration.Member) -> Int? {
        if source.isSocket { return nil }
        let others = configuration.members.filter { $0.id != member.id }
        guard others.contains(where: { machine(of: $0) == machine(of: member) }) else {
            return source.port
        }
        let securePort = { (member: EnsembleConfiguration.Member) in
            SecuredServer.securePort(besideQuorumPort: member.addresses[0].quorumPort)
        }
        let isFromInit = configuration.members.contains { securePort($0) == source.port }
        return isEncrypted && isFromInit && securePort(member) > 0 ? securePort(member) : nil
    }

    private func machine(of member: EnsembleConfiguration.Member) -> String {
        let name = hostName(of: member)
        return HostAddresses.isLoopback(name) ? "localhost" : name
    }
}
