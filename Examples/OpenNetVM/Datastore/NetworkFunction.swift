public import AviaryClient

/// An instance of a service, somewhere in the cluster.
public struct NetworkFunction: Sendable {
    public let service: String
    /// The id of its manager.
    public let manager: String
    public let statistics: Statistics

    /// All network functions of the cluster.
    ///
    /// - Parameter skipped: receives the nodes that cannot be read or decoded.
    public static func all(
        _ zk: ZooKeeper, skipped: (Path) -> Void = { _ in }
    ) async throws -> [NetworkFunction] {
        var all: [NetworkFunction] = []
        for service in try await zk.childrenIfAny("/nf", skipped: skipped).sorted() {
            all += try await zk.decodeChildren(of: "/nf" / service, skipped: skipped) {
                _, data, owner in
                Statistics(data).map {
                    NetworkFunction(service: service, manager: "\(owner)", statistics: $0)
                }
            }
        }
        return all
    }
}
