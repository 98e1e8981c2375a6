import ArgumentParser
import AviaryClient
import AviaryRecipes
import Daemons
import Shared

/// A gateway that has calculations done by micro-services, three replicas of each. With `--server` it is
/// one more replica.
@main
struct Gateway: AsyncParsableCommand {
    static let services = ["mesh", "solver", "plot"]

    @OptionGroup var daemon: Daemon
    @OptionGroup var listen: ListenOption
    @Option(help: "Which service the replica is of.") var service = "solver"
    @Option(help: "The replica's number.") var replica = "4"
    @Option(help: "Of the replica's software.") var version = "2.0"

    func run() async throws {
        let (isAlone, service, replica, version) = (daemon.server == nil, service, replica, version)
        try await daemon.run(Self.services.count * 3 + 1) { zk, number in
            let system = GatewaySystem(zk)
            if !isAlone {
                return try await system.runReplica(
                    replica, of: service, version: version, on: listen.address(ofMember: number))
            }
            guard number <= Self.services.count * 3 else {
                return try await Self.operate(system)
            }
            try await system.runReplica(
                "\((number - 1) % 3 + 1)", of: Self.services[(number - 1) / 3], version: "1.0",
                on: listen.address(ofMember: number))
        } show: { zk in
            var screen = Screen()
            let system = GatewaySystem(zk)
            try await TreeCache.withCache(zk, of: "/gateway/services") { cache in
                for try await _ in cache.updates {
                    screen.show(
                        Self.services.flatMap { service in
                            let replicas = cache.children(of: system.group(of: service).path)
                            return ["\(service): \(replicas.isEmpty ? "down" : "up")"]
                                + replicas.compactMap { node in
                                    ReplicaStatus(node.data).map {
                                        "  \(node.path.lastComponent): \($0)"
                                    }
                                }
                        })
                }
            }
        }
    }

    /// Configures the services, and has calculations done by each in turn.
    private static func operate(_ system: GatewaySystem) async throws {
        // The last first: who waits for the configuration of another gets it.
        for (service, next) in zip(services, ["solver", "plot", nil]).reversed() {
            try await system.configuration(of: service).store(
                ServiceConfiguration(reads: "\(service)-1", next: next))
        }
        try await withThrowingDiscardingTaskGroup { group in
            for number in 0... {
                let service = services[number % services.count]
                let name = try await system.submit(Calculation(steps: 20))
                let isGoingOn = group.addTaskUnlessCancelled {
                    _ = try await system.finish(name, by: service)
                    try await system.remove(name)
                }
                if !isGoingOn { return }
                try await Task.sleep(for: .milliseconds(300))
            }
        }
    }
}
