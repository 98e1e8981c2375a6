import AviaryClient
import AviaryRecipes
import OpenNetVMDatastore
import Shared
import Synchronization

/// Where the instances of each service run.
struct Placement: Sendable {
    /// A frame names its instance in one byte.
    static let maximumInstances = 256

    /// The number of instances on each host, by service.
    var instances: [Int: [MACAddress: Int]] = [:]

    /// Chooses by rendezvous hashing: all hosts agree, and a flow moves only if its instance goes, or to a new one.
    func instance(of service: Int, for flow: UInt64) -> (host: MACAddress, index: UInt8)? {
        var best: (score: UInt64, host: MACAddress, index: UInt8)?
        for (host, count) in instances[service] ?? [:] {
            for index in 0..<count {
                let score = ((UInt64(bigEndian: host.bytes[...]) << 8 | UInt64(index)).mixed ^ flow)
                    .mixed
                if score >= best?.score ?? 0 { best = (score, host, UInt8(index)) }
            }
        }
        return best.map { ($0.host, $0.index) }
    }

    /// Watches `/services` and `/managers`, so that no frame needs a request.
    static func follow(_ zk: ZooKeeper, _ changed: @escaping @Sendable (Placement) -> Void)
        async throws
    {
        try await TreeCache.withCache(zk, of: "/managers", extent: .children) { managers in
            try await TreeCache.withCache(zk, of: "/services") { services in
                let order = Mutex(())
                @Sendable func relay(_ cache: TreeCache) async throws {
                    for try await _ in cache.updates {
                        order.withLock { _ in changed(Placement(managers, services)) }
                    }
                }
                try await first({ try await relay(managers) }, { try await relay(services) })
            }
        }
    }
}

extension Placement {
    private init(_ managers: TreeCache, _ services: TreeCache) {
        for parent in services.children(of: services.root) {
            guard let service = Int(parent.path.lastComponent) else { continue }
            for share in services.children(of: parent.path) {
                guard let count = Int(share.text), (1...Self.maximumInstances).contains(count),
                    let manager = managers[managers.root / share.path.lastComponent],
                    let host = MACAddress(manager.text)
                else { continue }
                // A restarted manager is listed twice until its old session expires.
                instances[service, default: [:]].merge([host: count], uniquingKeysWith: max)
            }
        }
    }
}
