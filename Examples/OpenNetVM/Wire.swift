import AviaryClient
import AviaryRecipes
import OpenNetVMDatastore
import Shared
import Synchronization

/// Stands in for the Ethernet between hosts: carries packets to a MAC address over UDP.
final class Wire: Sendable {
    struct Burst: Codable {
        var service: Int
        var packets: UInt16
    }

    private let tunnel: Tunnel<Burst>
    /// UDP addresses by MAC address.
    private let peers = Mutex<[String: String]>([:])

    init(on address: NetworkAddress) throws {
        tunnel = try Tunnel(on: address)
    }

    var bursts: AsyncStream<Burst> { tunnel.messages }

    /// - Returns: whether the packets have left this host.
    func send(_ burst: Burst, to mac: String) -> Bool {
        peers.withLock { $0[mac] }.map { tunnel.send(burst, to: $0) } ?? false
    }

    /// Publishes this host's UDP address, and follows those of the others.
    func run(as mac: MACAddress, _ zk: ZooKeeper) async throws {
        try await ReplicatedMap<String, String>.withMap(zk, at: "/wire") { map in
            try await map.put("\(mac)", "\(tunnel.address)")
            for try await _ in map.updates {
                peers.withLock { $0 = map.entries }
                // Another host with this address has replaced the entry, and left.
                if map["\(mac)"] == nil { try await map.put("\(mac)", "\(tunnel.address)") }
            }
        }
    }
}
