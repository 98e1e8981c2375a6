import AviaryClient
import Synchronization

/// Provides the instances of one service from a local cache, without sending requests. Create it
/// with ``ServiceRegistry/withProvider(of:_:)``.
///
/// While disconnected, the provider returns the last known instances. Curator's clients delete and
/// recreate their instances on every reconnect, so wait briefly before acting on a missing
/// instance.
public final class ServiceProvider: Sendable {
    public let name: String
    private let cache: TreeCache
    private let turn = Atomic<UInt64>(0)
    /// The parsed instances, and the cache revision they came from.
    private let read = Mutex<(revision: UInt64, instances: ServiceInstances)>((0, .init([])))

    init(name: String, cache: TreeCache) {
        self.name = name
        self.cache = cache
    }

    public var instances: ServiceInstances {
        read.withLock { read in
            cache.readIfNewer(than: &read.revision) { snapshot in
                read.instances = ServiceInstances(snapshot)
            }
            return read.instances
        }
    }

    /// Whether changes may be missing.
    public var isStale: Bool { cache.isStale }

    /// The next enabled instance that matches, round-robin; nil if there is none.
    public func next(where fits: (ServiceInstance) -> Bool = { _ in true }) -> ServiceInstance? {
        let candidates = instances.enabled.filter(fits)
        if candidates.isEmpty { return nil }
        let turn = turn.wrappingAdd(1, ordering: .relaxed).oldValue
        return candidates[Int(turn % UInt64(candidates.count))]
    }

    /// Yields the current instances, then the updated instances after each change.
    public var updates: Updates<ServiceInstances> {
        Updates { [cache] in
            var updates = cache.updates.makeAsyncIterator()
            return { try await updates.next().map { ServiceInstances($0.snapshot) } }
        }
    }
}
