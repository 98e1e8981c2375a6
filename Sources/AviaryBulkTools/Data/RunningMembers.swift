import AviaryClient
import AviaryWire
import NIOCore
import NIOPosix
import Zab

/// Probes election ports, on which a running member always listens, with or without TLS or a quorum.
enum RunningMembers {
    private static let connectTimeout = TimeAmount.seconds(3)

    /// A phrase for each member that accepts a connection.
    static func among(_ members: [EnsembleConfiguration.Member]) async -> [String] {
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let probes = members.flatMap { member in
            member.addresses.map { address in
                let host = Host(name: address.host, port: address.electionPort)
                return (member.id, host, Transport.tcp.connect(host, loop, connectTimeout))
            }
        }
        var running: [String] = []
        for (id, host, probe) in probes {
            guard let channel = try? await probe.get() else { continue }
            channel.close(promise: nil)
            running.append("server \(id) is running at \(host)")
        }
        return running
    }
}
