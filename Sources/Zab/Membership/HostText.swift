import NIOCore

/// Host names and addresses as they appear in a configuration, without brackets.
package enum HostText {
    /// Formats an IPv6 address as Java does (`0:0:0:0:0:0:0:1`). Other hosts are unchanged.
    package static func canonical(_ host: String) -> String {
        guard host.contains(":") else { return host }
        let parts = host.split(separator: "%", maxSplits: 1, omittingEmptySubsequences: false)
        guard let groups = ipv6Groups(String(parts[0])) else { return host }
        let scope = parts.count == 2 ? "%" + parts[1] : ""
        return groups.joined(separator: ":") + scope
    }

    package static func isIPv6(_ host: String) -> Bool {
        ipv6Groups(String(host.prefix { $0 != "%" })) != nil
    }

    /// Whether the text can be a host's name or address, and so has no login, port or options.
    package static func isBareHost(_ text: String) -> Bool {
        let isName = !text.unicodeScalars.contains {
            $0.value <= 0x20 || "[]:@/?=%".unicodeScalars.contains($0)
        }
        return !text.isEmpty && isName || isIPv6(text)
    }

    /// Whether the host is a numeric address, which can be compared without DNS.
    package static func isAddress(_ host: String) -> Bool {
        (try? SocketAddress(ipAddress: host, port: 0)) != nil || isIPv6(host)
    }

    /// Whether `canonical` stands for all interfaces.
    package static func isWildcard(canonical: String) -> Bool {
        canonical == "0.0.0.0" || canonical == "0:0:0:0:0:0:0:0"
    }

    /// Whether `canonical` is a loopback name or address.
    package static func isLoopback(canonical: String) -> Bool {
        canonical == "localhost" || canonical == "0:0:0:0:0:0:0:1"
            || (canonical.hasPrefix("127.") && isAddress(canonical))
    }

    /// Whether `canonical` is a loopback or wildcard address, which is meaningless to other
    /// machines.
    static func isLocal(canonical: String) -> Bool {
        isWildcard(canonical: canonical) || isLoopback(canonical: canonical)
    }

    /// Formats `host:port`, with the host in brackets if it contains colons.
    package static func text(_ host: String, ports: Int...) -> String {
        let host = host.contains(":") ? "[\(host)]" : host
        return ports.reduce(host) { "\($0):\($1)" }
    }

    /// The eight groups of an address, in hexadecimal without leading zeros; nil if it is not IPv6.
    private static func ipv6Groups(_ text: String) -> [Substring]? {
        // A valid address is returned in its compressed form.
        guard text.contains(":"), let address = try? SocketAddress(ipAddress: text, port: 0),
            let short = address.ipAddress
        else { return nil }
        let sides = short.split(separator: "::", omittingEmptySubsequences: false)
            .map { side in side.split(separator: ":").flatMap(groups) }
        let missing = 8 - sides.reduce(0) { $0 + $1.count }
        return sides[0] + [Substring](repeating: "0", count: missing)
            + (sides.dropFirst().last ?? [])
    }

    /// Converts one colon-separated part into IPv6 groups: a trailing IPv4 address becomes two
    /// groups.
    private static func groups(of part: Substring) -> [Substring] {
        let octets = part.split(separator: ".").compactMap { UInt16($0) }
        guard part.contains("."), octets.count == 4 else { return [part] }
        return [octets[0] << 8 | octets[1], octets[2] << 8 | octets[3]].map {
            Substring(String($0, radix: 16))
        }
    }
}
