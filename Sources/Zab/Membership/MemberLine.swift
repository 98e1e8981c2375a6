package import AviaryWire

/// Parses the value of a `server.N` line.
///
/// `host:quorumPort:electionPort[:role]`, more of these after `|`, then `;[host:]clientPort`
/// and `;[host:]secureClientPort`. The client port may be empty if the secure one follows.
/// Source: QuorumPeer.QuorumServer, ZooKeeper 3.10.
package enum MemberLine {
    /// Why a line is invalid, phrased as a continuation of its name. It repeats no field, since an
    /// address that was written for another system may have a password.
    package struct ParseError: Error, Hashable {
        package var reason: String

        package init(reason: String) {
            self.reason = reason
        }
    }

    private typealias Address = EnsembleConfiguration.QuorumAddress
    private typealias Client = EnsembleConfiguration.ClientAddress

    /// - Parameter allowsSeveral: whether `|` may separate addresses.
    package static func member(
        _ id: ServerID, _ text: String, allowsSeveral: Bool
    ) throws(ParseError) -> EnsembleConfiguration.Member {
        let fields = text.split(separator: ";", omittingEmptySubsequences: false)
        guard fields.count <= 3 else {
            throw ParseError(
                reason: "has more than two ; in it; write one before the client port, and one "
                    + "before the secure client port")
        }
        let parts = fields[0].split(separator: "|", omittingEmptySubsequences: false)
        guard parts.count == 1 || allowsSeveral else {
            throw ParseError(
                reason: "has several addresses; write multiAddress.enabled=true too, or keep one")
        }
        var addresses: [Address] = []
        var isObserver: Bool?
        for part in parts {
            let (address, role) = try Self.address(String(part))
            addresses.append(address)
            guard let role else { continue }
            guard isObserver == nil || isObserver == role else {
                throw ParseError(reason: "has two roles; write one, after the last address")
            }
            isObserver = role
        }
        let hasSecure = fields.count == 3
        let hasPlain = hasSecure ? !fields[1].isEmpty : fields.count == 2
        let member = EnsembleConfiguration.Member(
            id: id, addresses: addresses, isObserver: isObserver ?? false,
            clientAddress: hasPlain ? try Self.client(fields[1], "client", example: "2181") : nil,
            secureClientAddress: hasSecure
                ? try Self.client(fields[2], "secure client", example: "2281", after: "2181;") : nil
        )
        let announced = addresses.map(\.electionText.utf8.count).reduce(addresses.count - 1, +)
        guard announced <= InitialMessage.maximumAddressLength else {
            throw ParseError(
                reason: "has addresses too long to announce; write shorter or fewer names, "
                    + "\(InitialMessage.maximumAddressLength) bytes in all")
        }
        return member
    }

    private static func address(
        _ text: String
    ) throws(ParseError) -> (Address, isObserver: Bool?) {
        let (host, rest) = try Self.host(of: text)
        guard rest.count == 2 || rest.count == 3 else {
            throw ParseError(
                reason: "has \(rest.count + 1) parts between colons where 3 or 4 belong; "
                    + "write host:2888:3888 or host:2888:3888:observer, "
                    + "an IPv6 address in brackets")
        }
        let quorum = try Self.port(
            rest[0], "quorum port", in: 1...65_535, example: "host:2888:3888")
        let election = try Self.port(
            rest[1], "election port", in: 1...65_535, example: "host:2888:3888")
        guard quorum != election else {
            throw ParseError(
                reason: "has one port for both quorum and election; write two, "
                    + "as in host:2888:3888")
        }
        return (
            Address(host: host, quorumPort: quorum, electionPort: election),
            isObserver: rest.count == 3 ? try Self.isObserver(rest[2]) : nil
        )
    }

    private static func isObserver(_ role: Substring) throws(ParseError) -> Bool {
        switch role.lowercased() {
        case "participant": false
        case "observer": true
        default:
            throw ParseError(
                reason: "has a role that is not known; write participant or observer")
        }
    }

    /// Parses a client address. A port without a host means all interfaces.
    private static func client(
        _ text: Substring, _ kind: String, example port: String, after others: String = ""
    ) throws(ParseError) -> Client {
        let start = "host:2888:3888;\(others)"
        let (name, example) = ("\(kind) port", start + port)
        guard text.contains(":") else {
            return Client(port: try Self.port(text, name, in: 0...65_535, example: example))
        }
        let (host, rest) = try Self.host(of: String(text))
        guard rest.count == 1 else {
            throw ParseError(
                reason: "has a \(kind) address that is invalid; write \(example) or "
                    + "\(start)127.0.0.1:\(port), an IPv6 address in brackets")
        }
        return Client(
            host: host, port: try Self.port(rest[0], name, in: 0...65_535, example: example))
    }

    /// The host without its brackets, and the colon-separated fields after it.
    private static func host(of text: String) throws(ParseError) -> (String, rest: [Substring]) {
        guard text.first == "[" else {
            let parts = text.split(separator: ":", omittingEmptySubsequences: false)
            guard HostText.isBareHost(String(parts[0])) else {
                throw ParseError(
                    reason: "has no valid host; write the name "
                        + "or address of a machine, as in zoo1.example.com:2888:3888")
            }
            return (String(parts[0]), Array(parts.dropFirst()))
        }
        let bracketed = text.dropFirst().prefix { $0 != "]" }
        guard HostText.isIPv6(String(bracketed)) else {
            throw ParseError(
                reason: "has no IPv6 address in its brackets; write one, as in "
                    + "[2001:db8::1]:2888:3888, and names without brackets")
        }
        let rest = text[bracketed.endIndex...].dropFirst()
        guard rest.first == ":" else {
            throw ParseError(
                reason: "has no port after its brackets; write [\(bracketed)]:2888:3888")
        }
        return (
            String(bracketed),
            rest.dropFirst().split(separator: ":", omittingEmptySubsequences: false)
        )
    }

    private static func port(
        _ text: Substring, _ name: String, in range: ClosedRange<Int>, example: String
    ) throws(ParseError) -> Int {
        guard let port = Int(text), range.contains(port) else {
            throw ParseError(
                reason: "has no valid \(name); write a number "
                    + "from \(range.lowerBound) to \(range.upperBound), as in \(example)")
        }
        return port
    }
}
