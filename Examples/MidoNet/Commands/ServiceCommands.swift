import ArgumentParser
import AviaryClient
import MidoNetStorage
import Shared

struct CreateContainer: APICommand {
    static let configuration = CommandConfiguration(
        abstract: "Create a service container, which a cluster node schedules on a host.")

    @OptionGroup var client: ClientOptions
    @Argument var name: String
    @Option(help: "A host that may run it; can be repeated. By default, any host may.")
    var host: [String] = []
    @Option(help: "Run it on a host where this port is up; can be repeated.")
    var port: [String] = []
    @Flag(help: "Choose the host with the fewest containers, instead of a random one.")
    var leastLoaded = false
    @Option(
        help: "The name of an agent's --container-command. Without it, the container is simulated.")
    var command: String?
    @Option(help: "An unbound port, which becomes the interface of the command's namespace.")
    var ownPort: String?

    func run(_ zk: ZooKeeper) async throws {
        var container = ServiceContainer(
            id: name, policy: leastLoaded ? .leastLoaded : .weighted, hosts: host, ports: port)
        (container.command, container.ownPort) = (command, ownPort)
        try await TopologyAPI(zk).create(container)
    }
}

struct CreateVTEPZone: APICommand {
    static let configuration = CommandConfiguration(
        commandName: "create-vtep-zone",
        abstract: "Create a group of hosts, one of which floods the broadcasts of VTEPs.")

    @OptionGroup var client: ClientOptions
    @Argument var name: String
    @Argument var hosts: [String]

    func run(_ zk: ZooKeeper) async throws {
        try await TopologyAPI(zk).createVTEPZone(name, hosts: hosts)
    }
}

struct CreateVTEP: APICommand {
    static let configuration = CommandConfiguration(
        commandName: "create-vtep", abstract: "Attach a hardware switch to a network.",
        discussion: "Without --port and --vni, the switch is simulated.")

    @OptionGroup var client: ClientOptions
    @Argument var name: String
    @Argument(help: "Its management address.") var address: String
    @Argument var zone: String
    @Argument var network: String
    @Option(help: "The switch's port whose machines join the network.") var port: String?
    @Option(help: "The network's identifier in VXLAN frames.") var vni: Int?

    func validate() throws {
        guard (port == nil) == (vni == nil) else {
            throw ValidationError("a real switch needs both --port and --vni")
        }
    }

    func run(_ zk: ZooKeeper) async throws {
        var vtep = VTEP(id: name, managementAddress: address, zone: zone, network: network)
        if let port, let vni { vtep.binding = VTEP.Binding(physicalPort: port, vni: vni) }
        try await TopologyAPI(zk).create(vtep)
    }
}
