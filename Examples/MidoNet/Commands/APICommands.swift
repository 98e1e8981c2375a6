import ArgumentParser
import AviaryClient
import AviaryRecipes
import MidoNetStorage
import Shared

/// A subcommand that runs once against an existing ensemble.
protocol APICommand: AsyncParsableCommand, Sendable {
    var client: ClientOptions { get }
    func run(_ zk: ZooKeeper) async throws
}

extension APICommand {
    func run() async throws {
        guard let server = client.server else { throw ValidationError("--server is required") }
        do {
            try await unlessInterrupted {
                try await client.servers(at: server).withSession { zk in
                    // The previous command may have used another server.
                    try await zk.sync()
                    try await run(zk)
                }
            }
        } catch let error as ObjectStoreError {
            throw Failure(description: error.explanation)
        } catch RecipeError.timedOut {
            throw Failure(description: "another client holds the API lock; nothing was changed")
        } catch RecipeError.unreadable(let path, let reason) {
            throw Failure(
                description: "\(path) is damaged (\(reason)); restore its data with aviary shell")
        }
    }
}

/// A change that Neutron could make as well.
protocol NeutronCommand: APICommand {
    var neutron: QueueOption { get }
    func change() throws -> NeutronChange
}

extension NeutronCommand {
    func run(_ zk: ZooKeeper) async throws { try await neutron.submit(change(), zk) }
}

struct QueueOption: ParsableArguments, Sendable {
    @Flag(help: "Queue the change as a task of Neutron, which a cluster node checks and imports.")
    var queue = false

    func submit(_ change: NeutronChange, _ zk: ZooKeeper) async throws {
        guard queue else { return try await TopologyAPI(zk).apply(change) }
        let task = try await ObjectStore.topology(zk, root: MidoNet.root).enqueue(change)
        say("queued as task \(task)")
    }
}

private struct Failure: Error, CustomStringConvertible {
    let description: String
}

extension Subnet: ExpressibleByArgument {}
extension Endpoint: ExpressibleByArgument {}
extension FirewallRule: ExpressibleByArgument {}

struct CreateRouter: NeutronCommand {
    static let configuration = CommandConfiguration(abstract: "Create a tenant's router.")

    @OptionGroup var client: ClientOptions
    @OptionGroup var neutron: QueueOption
    @Argument var name: String
    @Option(help: "Its public address. Creates the port NAME-uplink.") var gateway: String?

    func change() throws -> NeutronChange {
        try .create(NeutronRouter(id: name, gateway: gateway))
    }
}

struct CreateNetwork: NeutronCommand {
    static let configuration = CommandConfiguration(abstract: "Create a bridge with a subnet.")

    @OptionGroup var client: ClientOptions
    @OptionGroup var neutron: QueueOption
    @Argument var name: String
    @Argument(help: "As in 10.0.0.0/24.") var subnet: Subnet
    @Option(help: "The router to attach it to.") var router: String?

    func change() throws -> NeutronChange {
        try .create(NeutronNetwork(id: name, subnet: subnet, router: router))
    }
}

struct CreatePort: NeutronCommand {
    static let configuration = CommandConfiguration(abstract: "Create a virtual machine's port.")

    @OptionGroup var client: ClientOptions
    @OptionGroup var neutron: QueueOption
    @Argument var name: String
    @Argument var network: String
    @Argument var address: String

    func change() throws -> NeutronChange {
        try .create(NeutronPort(id: name, network: network, address: address))
    }
}

struct CreateFloatingIP: APICommand {
    static let configuration = CommandConfiguration(
        abstract: "Give a port or a load balancer a public address.")

    @OptionGroup var client: ClientOptions
    @OptionGroup var neutron: QueueOption
    @Argument var address: String
    @Argument(help: "A port, or else an existing load balancer.") var port: String

    func run(_ zk: ZooKeeper) async throws {
        let store = ObjectStore.topology(zk, root: MidoNet.root)
        var floating = NeutronFloatingIP(id: address, address: address, port: port)
        if (try? await store.get(NeutronLoadBalancer.self, port)) != nil,
            try await zk.exists(store.root / NeutronPort.typeName / port) == nil
        {
            floating = NeutronFloatingIP(id: address, address: address, loadBalancer: port)
        }
        try await neutron.submit(.create(floating), zk)
    }
}

struct SetMembers: APICommand {
    static let configuration = CommandConfiguration(
        abstract: "Replace the members of a load balancer.")

    @OptionGroup var client: ClientOptions
    @Argument var name: String
    @Argument var ports: [String]

    func run(_ zk: ZooKeeper) async throws {
        try await TopologyAPI(zk).setMembers(of: name, to: ports)
    }
}

struct CreateLoadBalancer: NeutronCommand {
    static let configuration = CommandConfiguration(
        abstract: "Spread an address over several ports.")

    @OptionGroup var client: ClientOptions
    @OptionGroup var neutron: QueueOption
    @Argument var name: String
    @Argument var network: String
    @Argument var address: String
    @Argument var ports: [String]
    @Option(help: "The members' TCP port that haproxy checks. Creates the port NAME-monitor.")
    var checkPort: UInt16?

    func change() throws -> NeutronChange {
        var balancer = NeutronLoadBalancer(
            id: name, network: network, address: address, members: ports)
        balancer.checkPort = checkPort
        return try .create(balancer)
    }
}

struct SetFirewall: NeutronCommand {
    static let configuration = CommandConfiguration(
        abstract: "Replace the firewall rules of a port.",
        discussion: """
            The first rule that matches a connection decides, and replies always pass. Without a match, \
            connections may go out, and come in to ports below 1024.
            """)

    @OptionGroup var client: ClientOptions
    @OptionGroup var neutron: QueueOption
    @Argument var port: String
    @Argument(
        help: """
            Each is 'allow|deny|reject in [from SUBNET] [port N[-M]]', or the same with 'out [to SUBNET]'.
            """)
    var rules: [FirewallRule]

    func change() throws -> NeutronChange {
        try .replace(NeutronFirewall(port: port, rules: rules))
    }
}

struct Bind: APICommand {
    static let configuration = CommandConfiguration(abstract: "Bind or migrate a port to a host.")

    @OptionGroup var client: ClientOptions
    @Argument var port: String
    @Argument(help: "Without it, the port is unbound.") var host: String?
    @Option(help: "The host's TAP device, if its agent runs with --tap.") var interface = "eth0"

    func validate() throws {
        guard interface.wholeMatch(of: /[A-Za-z0-9._-]{1,15}/) != nil else {
            throw ValidationError("--interface takes up to 15 letters, digits, '.', '_' and '-'")
        }
    }

    func run(_ zk: ZooKeeper) async throws {
        try await TopologyAPI(zk).bind(port, to: host, interface: interface)
    }
}

struct Delete: APICommand {
    enum Kind: String, CaseIterable, ExpressibleByArgument {
        case router, network, port, route, uplink
        case floatingIP = "floating-ip"
        case loadBalancer = "load-balancer"
        case firewall, container, vtep
        case vtepZone = "vtep-zone"
    }

    static let configuration = CommandConfiguration(
        abstract: "Delete an object that nothing depends on.")

    @OptionGroup var client: ClientOptions
    @OptionGroup var neutron: QueueOption
    @Argument var kind: Kind
    @Argument(help: "For a floating IP, its address; for a firewall, its port.") var name: String

    func validate() throws {
        if neutron.queue, [.container, .vtep, .vtepZone].contains(kind) {
            throw ValidationError("a \(kind.rawValue) is not an object of Neutron; omit --queue")
        }
    }

    func run(_ zk: ZooKeeper) async throws {
        let type: any NeutronObject.Type
        switch kind {
        case .container: return try await TopologyAPI(zk).deleteContainer(name)
        case .vtep: return try await TopologyAPI(zk).deleteVTEP(name)
        case .vtepZone: return try await TopologyAPI(zk).deleteVTEPZone(name)
        case .router: type = NeutronRouter.self
        case .network: type = NeutronNetwork.self
        case .route: type = NeutronRoute.self
        case .uplink: type = NeutronUplink.self
        case .port: type = NeutronPort.self
        case .floatingIP: type = NeutronFloatingIP.self
        case .loadBalancer: type = NeutronLoadBalancer.self
        case .firewall: type = NeutronFirewall.self
        }
        try await neutron.submit(.delete(type, name), zk)
    }
}
