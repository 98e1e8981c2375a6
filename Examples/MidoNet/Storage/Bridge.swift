import AviaryClient
import AviaryRecipes

/// A virtual bridge on one of the hosts that it spans: what it learns of a MAC address, all of them know.
///
/// Reading asks nobody, so a packet costs the ensemble nothing unless an address has moved.
public struct Bridge: Sendable {
    public typealias MACTable = ReplicatedMap<String, String>

    private let zk: ZooKeeper
    private let macs: MACTable

    /// Runs `body` with the bridge's table for a VLAN; 0 is for packets without one.
    public static func withBridge<Result>(
        _ zk: ZooKeeper, root: Path, _ id: String, vlan: Int = 0,
        _ body: (Bridge) async throws -> Result
    ) async throws -> Result {
        let path = root.macTable(of: id, vlan: vlan)
        return try await MACTable.withMap(zk, at: path) { try await body(Bridge(zk: zk, macs: $0)) }
    }

    /// Records the port on which an address was seen. If that is known, nothing is written.
    public func learn(_ mac: String, on port: String) async throws {
        do {
            if macs[mac] != port { try await macs.put(mac, port) }
        } catch let error as ClientError where error.code == .connectionLost {
            // The next packet says it again.
        }
    }

    /// Records an address in this host's session, unless another port holds it.
    public func claim(_ mac: String, for port: String) async throws {
        // The newest entry would win, and the copy in memory may lack the first one.
        try await zk.sync()
        let names = try await zk.exists(macs.path) == nil ? [] : zk.getChildren(macs.path)
        let holders = names.filter { $0.hasPrefix("\(mac),") }
        if holders.allSatisfy({ $0.hasPrefix("\(mac),\(port),") }) { try await macs.put(mac, port) }
    }

    /// Removes this host's entry, but not that of a host to which the port has migrated.
    public func forget(_ mac: String, on port: String) async throws {
        try await macs.remove(mac, ifValue: port)
    }

    /// The port of each address.
    public var entries: [String: String] { macs.entries }

    public func port(of mac: String) -> String? { macs[mac] }

    /// Addresses that are new, gone, or behind another port: flows to them are out of date.
    public var changes: Updates<[MACTable.Change]> { macs.updates }
}
