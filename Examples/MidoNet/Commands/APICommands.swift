import ArgumentParser
import AviaryClient
import AviaryRecipes
import MidoNetStorage
import Shared
import Synchronization

/// A subcommand that runs once against an existing ensemble.
protocol APICommand: AsyncParsableCommand, Sendable {
    var client: ClientOptions { get }
    func run(_ zk: ZooKeeper) async throws
}

extension APICommand {
    func run() async throws {
        guard let server = client.server else { throw ValidationError("--server is required") }
        let isDone = Mutex(false)
        do {
            try await untilInterrupted {
                try await client.servers(at: server).withSession { zk in
                    // The previous command may have used another server.
                    try await zk.sync()
                    try await run(zk)
                    isDone.withLock { $0 = true }
                }
            }
        } catch let error as ObjectStoreError {
            throw Failure(description: explain(error))
        } catch RecipeError.timedOut {
            throw Failure(description: "another client holds the API lock; nothing was changed")
        } catch RecipeError.unreadable(let path, let reason) {
            throw Failure(
                description: "\(path) is damaged (\(reason)); restore its data with aviary shell")
        }
        guard isDone.withLock({ $0 }) else {
            throw Failure(description: "interrupted; the outcome is unknown")
        }
    }
}

private struct Failure: Error, CustomStringConvertible {
    let description: String
}

private func explain(_ error: ObjectStoreError) -> String {
    func name(_ type: String, _ id: String) -> String {
        "\(type.trimmingPrefix("Neutron")) \(id.debugDescription)"
    }
    return switch error {
    case .exists(Reservation.typeName, let id): "the address \(id) is in use"
    case .exists(let type, let id): "\(name(type, id)) already exists"
    case .missing(Host.typeName, let id):
        "no agent has registered the host \(id.debugDescription)"
    case .missing(NeutronPort.typeName, let id) where id.hasSuffix("-uplink"):
        "an uplink is part of its router"
    case .missing(let type, let id): "\(name(type, id)) does not exist"
    case .inUse(let type, let id):
        "\(name(type, id)) is in use; delete what depends on it first"
    case .taken(let type, let id): "\(name(type, id)) already has a floating IP"
    case .conflict: "the topology kept changing; try again"
    }
}

extension Subnet: ExpressibleByArgument {}
extension Endpoint: ExpressibleByArgument {}

struct CreateRouter: APICommand {
    static let configuration = CommandConfiguration(abstract: "Create a tenant's router.")

    @OptionGroup var client: ClientOptions
    @Argument var name: String
    @Option(help: "Its public address. Creates the port NAME-uplink.") var gateway: String?

    func run(_ zk: ZooKeeper) async throws {
        try await TopologyAPI(zk).create(NeutronRouter(id: name, gateway: gateway))
    }
}

struct CreateNetwork: APICommand {
    static let configuration = CommandConfiguration(abstract: "Create a bridge with a subnet.")

    @OptionGroup var client: ClientOptions
    @Argument var name: String
    @Argument(help: "As in 10.0.0.0/24.") var subnet: Subnet
    @Option(help: "The router to attach it to.") var router: String?

    func run(_ zk: ZooKeeper) async throws {
        try await TopologyAPI(zk).create(NeutronNetwork(id: name, subnet: subnet, router: router))
    }
}

struct CreatePort: APICommand {
    static let configuration = CommandConfiguration(abstract: "Create a virtual machine's port.")

    @OptionGroup var client: ClientOptions
    @Argument var name: String
    @Argument var network: String
    @Argument var address: String

    func run(_ zk: ZooKeeper) async throws {
        try await TopologyAPI(zk).create(NeutronPort(id: name, network: network, address: address))
    }
}

struct CreateFloatingIP: APICommand {
    static let configuration = CommandConfiguration(abstract: "Give a port a public address.")

    @OptionGroup var client: ClientOptions
    @Argument var address: String
    @Argument var port: String

    func run(_ zk: ZooKeeper) async throws {
        try await TopologyAPI(zk).create(
            NeutronFloatingIP(id: address, address: address, port: port))
    }
}

struct CreateLoadBalancer: APICommand {
    static let configuration = CommandConfiguration(
        abstract: "Spread an address over several ports.")

    @OptionGroup var client: ClientOptions
    @Argument var name: String
    @Argument var network: String
    @Argument var address: String
    @Argument var ports: [String]

    func run(_ zk: ZooKeeper) async throws {
        try await TopologyAPI(zk).create(
            NeutronLoadBalancer(id: name, network: network, address: address, members: ports))
    }
}

struct Bind: APICommand {
    static let configuration = CommandConfiguration(abstract: "Bind or migrate a port to a host.")

    @OptionGroup var client: ClientOptions
    @Argument var port: String
    @Argument(help: "Without it, the port is unbound.") var host: String?

    func run(_ zk: ZooKeeper) async throws { try await TopologyAPI(zk).bind(port, to: host) }
}

struct Delete: APICommand {
    enum Kind: String, CaseIterable, ExpressibleByArgument {
        case router, network, port
        case floatingIP = "floating-ip"
        case loadBalancer = "load-balancer"
    }

    static let configuration = CommandConfiguration(
        abstract: "Delete an object that nothing depends on.")

    @OptionGroup var client: ClientOptions
    @Argument var kind: Kind
    @Argument(help: "For a floating IP, its address.") var name: String

    func run(_ zk: ZooKeeper) async throws {
        let api = TopologyAPI(zk)
        switch kind {
        case .router: try await api.delete(NeutronRouter.self, name)
        case .network: try await api.delete(NeutronNetwork.self, name)
        case .port: try await api.delete(NeutronPort.self, name)
        case .floatingIP: try await api.delete(NeutronFloatingIP.self, name)
        case .loadBalancer: try await api.delete(NeutronLoadBalancer.self, name)
        }
    }
}
