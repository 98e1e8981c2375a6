import AviaryClient
import AviaryRecipes
import OpenNetVMDatastore
import Shared
import Synchronization

/// Stands in for the Ethernet between hosts: carries frames to a MAC address over UDP.
final class Wire: Sendable {
    private let tunnel: Tunnel<[UInt8]>
    /// UDP addresses by MAC address.
    private let peers = Mutex<[String: String]>([:])

    init(on address: NetworkAddress) throws {
        tunnel = try Tunnel(on: address, codec: .bytes)
    }

    var frames: AsyncStream<[UInt8]> { tunnel.messages }

    /// - Returns: whether the frame has left this host.
    func send(_ frame: [UInt8]) -> Bool {
        let mac = "\(MACAddress(bytes: frame.prefix(6)))"
        return peers.withLock { $0[mac] }.map { tunnel.send(frame, to: $0) } ?? false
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
