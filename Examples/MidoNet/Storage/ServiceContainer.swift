public import AviaryRecipes

/// A service of a virtual network that runs on one of the hosts, such as the end of a VPN.
public struct ServiceContainer: StoredObject, Hashable {
    public enum Policy: String, Codable, Sendable {
        /// At random, by the hosts' weights.
        case weighted
        /// On the host with the fewest containers.
        case leastLoaded
    }

    public var id: String
    public var policy: Policy
    /// Where it may run: on one of these, if there are any.
    public var hosts: [String]
    /// And where one of these ports is active, if there are any.
    public var ports: [String]
    /// Where it is to run: the scheduler's choice, or an operator's.
    public var host: String?
    /// The name of a command in the agents' configuration; nil for a simulated container.
    public var command: String?
    /// The port of the command's namespace, which moves with it.
    public var ownPort: String?

    public init(id: String, policy: Policy = .weighted, hosts: [String] = [], ports: [String] = [])
    {
        self.id = id
        self.policy = policy
        self.hosts = hosts
        self.ports = ports
    }
}
