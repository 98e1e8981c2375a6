import AviaryClient

/// Where the packets of a service go that does not run on this host.
///
/// Asks ZooKeeper once in ten seconds, with two reads. No packet in between costs a request.
public struct Route: Sendable {
    private let zk: ZooKeeper
    private let service: Int
    private var addresses: [String] = []
    private var expiry: ContinuousClock.Instant?

    public init(_ zk: ZooKeeper, to service: Int) {
        self.zk = zk
        self.service = service
    }

    /// The packets of one flow go to one host. Nil if the service runs nowhere, or nobody can tell now:
    /// then they are dropped.
    public mutating func address(
        for flow: UInt32, at now: ContinuousClock.Instant = .now
    ) async throws(ClientError) -> String? {
        if expiry.map({ $0 <= now }) ?? true {
            guard let found = try await lookUp() else { return nil }
            addresses = found
            // Where there was nobody, there may be somebody soon.
            expiry = now + (addresses.isEmpty ? .seconds(1) : .seconds(10))
        }
        return addresses.isEmpty ? nil : addresses[Int(flow) % addresses.count]
    }

    /// Nil if the connection broke.
    private func lookUp() async throws(ClientError) -> [String]? {
        do throws(ClientError) {
            let managers = try await zk.childrenIfAny("/services/\(service)").sorted()
            var reads = MultiRead()
            let nodes = managers.map { reads.getData("/managers" / $0) }
            let results = try await zk.multiRead(reads)
            return nodes.compactMap { node in
                // Who has gone between the two reads is left out.
                if case .success(let manager) = results[node] { manager.text } else { nil }
            }
        } catch  where error.code == .connectionLost {
            return nil
        }
    }
}
