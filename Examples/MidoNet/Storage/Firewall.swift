public import AviaryRecipes

/// The rules of one port, whose id it shares. They decide on connections, not on single packets, so the
/// replies of an allowed connection always pass.
public struct Firewall: StoredObject, Hashable {
    public var id: String
    public var rules: [FirewallRule]

    package init(id: String, rules: [FirewallRule] = []) {
        self.id = id
        self.rules = rules
    }

    /// The first rule that matches a connection.
    ///
    /// - Parameters:
    ///   - remote: the address of the other end.
    ///   - port: the connection's destination port.
    public func rule(for direction: FirewallRule.Direction, remote: String, port: Int)
        -> FirewallRule?
    {
        rules.first {
            $0.direction == direction && $0.ports.contains(port) && $0.remote.contains(remote)
        }
    }
}

/// A rule such as `allow in from 10.0.0.0/24 port 80` or `reject out to 192.0.2.1 port 20-25`. Without an
/// address or ports, it matches all.
public struct FirewallRule: Codable, Hashable, Sendable, LosslessStringConvertible {
    public enum Action: String, Sendable {
        case allow
        /// Drops packets silently.
        case deny
        /// Drops packets, and answers with an ICMP error.
        case reject
    }

    public enum Direction: String, Sendable {
        /// Connections to the port's machine.
        case inbound = "in"
        /// Connections that the port's machine opens.
        case outbound = "out"

        fileprivate var preposition: String { self == .inbound ? "from" : "to" }
    }

    private static let allPorts = 0...65535

    public let action: Action
    public let direction: Direction
    public private(set) var remote = Subnet.all
    /// Destination ports.
    public private(set) var ports = FirewallRule.allPorts

    public init?(_ text: String) {
        var words = text.split(whereSeparator: \.isWhitespace).map(String.init)[...]
        guard let action = words.popFirst().flatMap(Action.init),
            let direction = words.popFirst().flatMap(Direction.init)
        else { return nil }
        self.action = action
        self.direction = direction
        if words.first == direction.preposition, let address = words.dropFirst().first {
            guard let subnet = Subnet(address) ?? Subnet(address + "/32") else { return nil }
            remote = subnet
            words.removeFirst(2)
        }
        if words.first == "port", let range = words.dropFirst().first {
            let ends = range.split(separator: "-", maxSplits: 1, omittingEmptySubsequences: false)
            guard let low = UInt16(ends[0]), let high = UInt16(ends[ends.count - 1]), low <= high
            else { return nil }
            ports = Int(low)...Int(high)
            words.removeFirst(2)
        }
        if !words.isEmpty { return nil }
    }

    public init(from decoder: any Decoder) throws {
        self = try decoder.parseString(as: "a firewall rule", FirewallRule.init(_:))
    }

    public func encode(to encoder: any Encoder) throws { try description.encode(to: encoder) }

    public var description: String {
        var text = "\(action.rawValue) \(direction.rawValue)"
        if remote != .all { text += " \(direction.preposition) \(remote)" }
        if ports != Self.allPorts {
            text += " port \(ports.lowerBound)" + (ports.count > 1 ? "-\(ports.upperBound)" : "")
        }
        return text
    }
}

/// The firewall of a virtual machine's port, as the API receives it.
public struct NeutronFirewall: NeutronObject, Hashable {
    private static let maximumRules = 1000

    public var id: String
    /// The same as `id`. It keeps the port from being deleted.
    var port: String?
    public var rules: [FirewallRule]

    public init(port: String, rules: [FirewallRule]) {
        id = port
        self.port = port
        self.rules = rules
    }

    public func translation(in transaction: ObjectTransaction) throws -> [any StoredObject] {
        if rules.count > Self.maximumRules {
            throw TopologyError("a firewall can have at most \(Self.maximumRules) rules")
        }
        return [Firewall(id: id, rules: rules)]
    }
}
