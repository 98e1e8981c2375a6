import ArgumentParser
import AviaryClient
import Daemons
import Shared

/// A gateway that has calculations done by micro-services, three replicas of each. With `--server` it is
/// one replica or one gateway.
@main
struct Gateway: AsyncParsableCommand {
    enum Role: String, CaseIterable, ExpressibleByArgument {
        case replica, gateway
    }

    static let configuration = CommandConfiguration(commandName: "Gateway")
    static let services = ["mesh", "solver", "plot"]

    @OptionGroup var daemon: Daemon
    @OptionGroup var listen: ListenOption
    @Option(help: "The part that this process runs, with --server. By default a replica.")
    var role: Role?
    @Option(help: "The replica's service.") var service = "solver"
    @Option(help: "The replica's number.") var replica = "4"
    @Option(help: "The version of the replica's software.") var version = "2.0"

    func validate() throws { try daemon.validate(role: role) }

    func run() async throws {
        try await daemon.run(Self.services.count * 3 + 2) { zk, number in
            let (system, address) = (GatewaySystem(zk), listen.address(ofMember: number))
            if daemon.server == nil {
                try await Self.runDemo(system, member: number, on: address)
            } else if role == .gateway {
                try await system.runGateway(on: address)
            } else {
                try await system.runReplica(replica, of: service, version: version, on: address)
            }
        } show: { zk in
            let isReplica = daemon.server != nil && role != .gateway
            let own = Overview.OwnReplica(
                service: service, number: replica, host: listen.address.host)
            try await Overview.show(zk, own: isReplica ? own : nil)
        }
    }

    /// The first member is the gateway, the second is its client, and the others are replicas.
    private static func runDemo(
        _ system: GatewaySystem, member: Int, on address: NetworkAddress
    ) async throws {
        switch member {
        case 1: try await system.runGateway(on: address)
        case 2: try await submitCalculations(system)
        default:
            try await system.runReplica(
                "\(member % 3 + 1)", of: services[member / 3 - 1], version: "1.0", on: address)
        }
    }

    /// Submits a calculation to each service in turn, and removes it when it is done.
    private static func submitCalculations(_ system: GatewaySystem) async throws {
        try await withThrowingDiscardingTaskGroup { group in
            for number in 0... {
                let service = services[number % services.count]
                let name = try await system.submit(Calculation(steps: 20), to: service)
                let isGoingOn = group.addTaskUnlessCancelled {
                    _ = try await system.result(of: name)
                    try await system.remove(name)
                }
                if !isGoingOn { return }
                try await Task.sleep(for: .milliseconds(300))
            }
        }
    }
}
