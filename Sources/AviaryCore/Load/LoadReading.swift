package import AviaryWire

/// The load of a server since the previous reading. It is aggregated outside the core's lock.
package struct LoadReading: Sendable {
    package let clients: [(source: LoadSource, counts: LoadCounts)]
    package let samples: [RequestSample]
    package let slow: [SlowRequest]
    /// The number of slow requests, including those that `slow` had no room for.
    package let slowCount: Int
    /// Requests that are slow already, and have not been answered yet.
    package let waiting: [SlowRequest]
    let digests: KnownDigests
    let access: AccessControl
    let tenants: [(identity: Identity, name: String)]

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

extension ServerCore {
    package typealias Holding = (source: LoadSource, bytes: Int, watchBytes: Int)

    /// The session that holds the most memory, with its connection, its buffers and its watches.
    ///
    /// - Complexity: O(connections).
    package var largestHolder: Holding? {
        var largest: Holding?
        for slot in connections.slotsInUse where connections[slot].phase != .new {
            let watchBytes = database.watches.memory[slot]
            let bytes =
                watchBytes + connections.fixedBytes(of: slot)
                + connections[slot].flow.buffers.usage.total
            if bytes > largest?.bytes ?? 0 {
                largest = (connections[slot].loadSource, bytes, watchBytes)
            }
        }
        return largest
    }

    /// - Complexity: O(active connections).
    package mutating func takeLoadReading(at now: Now) -> LoadReading {
        context.now = now
        var clients = context.load.takeDetached()
        let samples = context.load.sampler.take()
        let (slow, slowCount) = context.load.slow.take()
        for slot in connections.active.take(below: connections.slots.count)
        where connections[slot].exists {
            connections[slot].noteUnanswered(&context)
            if connections[slot].mayHaveUnanswered { connections.active.insert(slot) }
            // It may yet turn out to be a four letter word, which is not counted.
            if connections[slot].phase == .new { continue }
            let counts = exchange(&connections[slot].load, with: LoadCounts())
            if counts != LoadCounts() { clients.append((connections[slot].loadSource, counts)) }
        }
        let unanswered = context.load.slow.take()
        context.statistics.slowRequests += slowCount
        return LoadReading(
            clients: clients, samples: samples, slow: slow, slowCount: slowCount,
            waiting: unanswered.requests, digests: knownDigests,
            access: database.access,
            tenants: connections.tenants.namedIdentities)
    }
}
