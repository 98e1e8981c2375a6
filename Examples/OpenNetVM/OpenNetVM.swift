import ArgumentParser
import AviaryClient
import Glibc
import OpenNetVMDatastore
import Shared

/// Managers of openNetVM, which find each other and share their work by way of ZooKeeper.
@main
struct OpenNetVM: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "OpenNetVM",
        abstract: "Plays a cluster of openNetVM hosts, or is the manager of one.")

    @Argument(help: "This host's MAC address. Without it, three hosts are played.")
    var address: MACAddress?

    @Option(help: "A service that this host runs from the start; can be repeated.")
    var service: [Int] = [1]

    @OptionGroup var options: HostOptions
    @OptionGroup var client: ClientOptions
    @OptionGroup var listen: ListenOption

    @Flag(
        name: .customShort("x"),
        help: "Work with other hosts. So do --server, and ONVM_DISTRIBUTED if it is not empty.")
    var isDistributed = false

    func validate() throws {
        if address == nil, options.hasDevices {
            throw ValidationError("--tap and --port need this host's MAC address")
        }
    }

    func run() async throws {
        try await untilInterrupted { [self] in
            guard let address else { return try await client.withServers(playCluster) }
            let host = options.host(address)
            let wire = try options.attach(host, listeningOn: listen.address)
            for service in service { host.start(service) }
            if isDistributed || client.server != nil || variable("ONVM_DISTRIBUTED") != nil {
                let ownServer =
                    "\(variable("ONVM_ZK_IP") ?? "localhost"):\(variable("ONVM_ZK_PORT") ?? "2791")"
                try await manage([(host, wire)], client.servers(at: client.server ?? ownServer))
            } else {
                try await workAlone(host)
            }
        }
    }

    private func playCluster(_ servers: Servers) async throws {
        let hosts = try Generator.services.map { number in
            let host = options.host(MACAddress(local: UInt8(number)))
            host.start(number)
            return (host, try options.attach(host, listeningOn: listen.address(ofMember: number)))
        }
        try await manage(hosts, servers)
    }

    private func manage(_ hosts: [(host: Host, wire: Wire?)], _ servers: Servers) async throws {
        try await withThrowingTaskGroup { group in
            for (host, wire) in hosts {
                group.addTask { try await Manager.run(host, servers: servers) }
                group.addTask {
                    try await options.generator(hasPeaks: address == nil)?.run(into: host)
                }
                guard let wire else { continue }
                group.addTask { for await frame in wire.frames { host.receive(frame) } }
                group.addTask {
                    try await servers.withSessionRenewal {
                        try await wire.run(as: host.address, $0)
                    }
                }
            }
            group.addTask { try await ClusterView.run(hosts.map(\.host), servers: servers) }
            for try await _ in group {}
        }
    }

    /// Without ZooKeeper, and so without the other hosts.
    private func workAlone(_ host: Host) async throws {
        try await withThrowingTaskGroup { group in
            group.addTask { try await options.generator(hasPeaks: false)?.run(into: host) }
            group.addTask {
                var screen = Screen()
                while true {
                    screen.show([
                        "\(host.address) works alone", "packets: \(host.packets)",
                        "malformed frames: \(host.packets.malformed)",
                    ])
                    try await Task.sleep(for: .seconds(1))
                }
            }
            for try await _ in group {}
        }
    }

    /// Nil if it is empty, too.
    private func variable(_ name: String) -> String? {
        getenv(name).map { String(cString: $0) }.flatMap { $0.isEmpty ? nil : $0 }
    }
}

extension MACAddress: ExpressibleByArgument {}
