import AviaryClient
import AviaryRecipes

/// The routes of a virtual router, on each of the hosts that it spans. Each host adds what its own neighbours
/// announce, and takes that with it when it goes.
public struct RoutingTable: Sendable {
    /// Which host has learned a route.
    private let hosts: ReplicatedMap<Route, String>
    private let host: String

    public static func withTable<Result>(
        _ zk: ZooKeeper, host: String, root: Path, router: String,
        _ body: (RoutingTable) async throws -> Result
    ) async throws -> Result {
        let path = root.routingTable(of: router)
        return try await ReplicatedMap.withMap(zk, at: path) {
            try await body(RoutingTable(hosts: $0, host: host))
        }
    }

    public var changes: Updates<[ReplicatedMap<Route, String>.Change]> { hosts.updates }

    public var routes: some Collection<Route> { hosts.entries.keys }

    /// The one with the longest prefix counts, and of several the one with the least weight.
    public func route(to address: UInt32) -> Route? {
        routes.filter { $0.destination.contains(address) }
            .min {
                ($1.destination.length, $0.weight) < ($0.destination.length, $1.weight)
            }
    }

    /// Adds many routes at once: each is a write, and none waits for the reply to the one before.
    public func learn(_ routes: some Sequence<Route>) async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            for route in routes { group.addTask { try await hosts.put(route, host) } }
            try await group.waitForAll()
        }
    }

    /// Removes what is not announced any more. What other hosts have learned stays.
    public func forget(_ routes: some Sequence<Route>) async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            for route in routes { group.addTask { try await hosts.remove(route) } }
            try await group.waitForAll()
        }
    }
}
