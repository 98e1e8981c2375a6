import ArgumentParser
import AviaryClient
import AviaryRecipes
import Daemons
import NIOCore
import NIOPosix
import Shared

/// A small DNS server, whose names are nodes. With a name and an address it is a host instead, which has
/// the name for as long as it runs.
@main
struct NameServer: AsyncParsableCommand {
    @OptionGroup var daemon: Daemon
    @Option(help: "The IP address for queries, with an optional port.") var listen = NetworkAddress
        .loopback
    @Option(help: "The UDP port, unless --listen has one.") var port: UInt16 = 5300
    @Argument(help: "The host's name.") var name: String?
    @Argument(help: "The host's address.") var address = "127.0.0.1"

    func run() async throws {
        let listen = listen.port == 0 ? listen.with(port: Int(port)) : listen
        let host = name.map { ($0, address) }
        let hosts = [("www.example.test", "10.0.0.1"), ("mail.example.test", "10.0.0.2")]
        try await daemon.run(1 + hosts.count) { zk, number in
            if let (name, address) = host ?? (number > 1 ? hosts[number - 2] : nil) {
                try await haveName(name, address, zk)
            } else {
                try await Zone.withZone(zk) { try await serve($0, on: listen) { _ in } }
            }
        } show: { zk in
            try await Zone.withZone(zk) { zone in
                var screen = Screen()
                for try await update in zone.cache.updates {
                    screen.show(
                        update.snapshot.nodes.values.filter { !$0.data.isEmpty }
                            .sorted { $0.path < $1.path }.map { "\($0.path) \($0.text)" })
                }
            }
        }
    }
}

/// Lets a host be found until it is cancelled, or gone.
private func haveName(_ name: String, _ address: String, _ zk: ZooKeeper) async throws {
    guard let path = Zone.path(of: name.split(separator: ".").map(String.init)) else {
        throw ValidationError("\(name) is no host's name")
    }
    try await PersistentNode.withNode(
        zk, at: path, Array("A \(address)".utf8), whenTaken: .wait, parents: .persistent
    ) { _ in
        while true { try await Task.sleep(for: .seconds(3600)) }
    }
}

/// Answers queries until it is cancelled.
///
/// - Parameter started: is told the port.
func serve(_ zone: Zone, on address: NetworkAddress, started: (Int) -> Void) async throws {
    typealias Datagram = AddressedEnvelope<ByteBuffer>
    let socket = try await DatagramBootstrap(group: .singletonMultiThreadedEventLoopGroup)
        .bind(to: address.socketAddress) { channel in
            channel.eventLoop.makeCompletedFuture {
                try NIOAsyncChannel<Datagram, Datagram>(wrappingChannelSynchronously: channel)
            }
        }
    started(socket.channel.localAddress?.port ?? address.port)
    try await socket.executeThenClose { questions, answers in
        for try await datagram in questions {
            guard let reply = zone.reply(to: datagram.data) else { continue }
            try await answers.write(Datagram(remoteAddress: datagram.remoteAddress, data: reply))
        }
    }
}
