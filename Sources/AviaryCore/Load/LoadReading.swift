package import AviaryWire

/// The load of a server since the previous reading. It is aggregated outside the core's lock.
package struct LoadReading: Sendable {
    package private(set) var clients: [(source: LoadSource, counts: LoadCounts)]
    package let samples: [RequestSample]
    package let slow: [SlowRequest]
    /// The number of slow requests, including those that `slow` had no room for.
    package let slowCount: Int
    /// Requests that are slow already, and have not been answered yet.
    package let waiting: [SlowRequest]
    private let digests: KnownDigests
    private let access: AccessControl
    private let tenants: [(identity: Identity, name: String)]

    /// - Complexity: O(connections).
    package init(takingFrom core: inout ServerCore, at now: Now) {
        core.context.now = now
        clients = core.context.load.takeDetached()
        samples = core.context.load.sampler.take()
        (slow, slowCount) = core.context.load.slow.take()
        for index in core.connections.slots.indices where core.connections.slots[index].exists {
            core.connections.slots[index].noteUnanswered(&core.context)
            // It may yet turn out to be a four letter word, which is not counted.
            if core.connections.slots[index].phase == .new { continue }
            let counts = exchange(&core.connections.slots[index].load, with: LoadCounts())
            if counts != LoadCounts() {
                clients.append((core.connections.slots[index].loadSource, counts))
            }
        }
        let unanswered = core.context.load.slow.take()
        waiting = unanswered.requests
        core.context.statistics.slowRequests += slowCount
        digests = core.knownDigests
        access = core.database.access
        tenants = core.connections.tenants.namedIdentities
    }

    /// A source's first identity other than its address, without a password hash.
    package func identity(of source: LoadSource) -> Identity? {
        source.identities.first { $0.scheme != "ip" && !$0.isSuperUser }.flatMap {
            digests.redacted([$0]).first
        }
    }

    package func tenant(of source: LoadSource) -> String? {
        if source.identities.isEmpty || source.identities.contains(.superUser) { return nil }
        return tenants.first { access.matches($0.identity, source.identities) }?.name
    }
}
