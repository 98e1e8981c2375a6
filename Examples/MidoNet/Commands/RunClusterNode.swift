import ArgumentParser
import MidoNetStorage
import Shared

struct RunClusterNode: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "cluster-node",
        abstract:
            "Run the importer, container scheduler, flooding proxy election and VTEP controller.",
        discussion:
            "Start one on several hosts. When a node fails, the others take over its services.")

    @OptionGroup var client: ClientOptions
    @OptionGroup var listen: ListenOption
    @Argument(help: "The name under which status shows it.") var name: String
    @Option(help: "The seconds after which other nodes take over if this one fails.")
    var sessionTimeout = 10.0

    func validate() throws {
        try TopologyError.check(name: name)
        guard sessionTimeout > 0, sessionTimeout <= 1e6 else {
            throw ValidationError("\(sessionTimeout) is not a valid number of seconds")
        }
    }

    func run() async throws {
        guard let server = client.server else { throw ValidationError("--server is required") }
        // Fails now, not when this node takes over a VTEP.
        _ = try Tunnel<Frame>(on: listen.address.with(port: 0))
        let servers = try client.servers(at: server).with(sessionTimeout: .seconds(sessionTimeout))
        let node = ClusterNode(name: name, root: MidoNet.root, listen: listen.address, report: say)
        try await untilInterrupted { try await node.run(servers) }
    }
}
