package import NIOCore

/// The search for a read-write server while connected to a read-only one.
struct Probing: Hashable, Sendable {
    /// When to probe the next server; nil while a probe is in flight.
    var deadline: NIODeadline?
    var interval: TimeAmount = .milliseconds(100)
    /// The offset of the last probed server from the current one in the host list.
    var distance = 0
    var number: UInt64 = 0
}

extension ClientSession {
    /// Source: ClientCnxn.pingRwServer, ZooKeeper 3.9.5.
    mutating func beginProbing(at now: NIODeadline) {
        var probing = Probing()
        probing.deadline = now + probing.interval
        self.probing = probing
    }

    mutating func probeIfDue(at now: NIODeadline) {
        guard var probing, let deadline = probing.deadline, now >= deadline else { return }
        // If there is no other server, probe the current one: it may have joined a quorum.
        probing.distance = hosts.count == 1 ? 0 : probing.distance % (hosts.count - 1) + 1
        probing.number = nextSequence
        nextSequence += 1
        probing.deadline = nil
        self.probing = probing
        effects.append(.probe(hosts.other(probing.distance), number: probing.number))
    }

    /// Handles a probe's result. `isReadWrite` is also false if the server did not respond.
    ///
    /// - Parameter address: the address that was probed, if the host name was resolved.
    package mutating func probeAnswered(
        _ number: UInt64, isReadWrite: Bool, by address: String? = nil, at now: NIODeadline
    ) {
        guard var probing, probing.number == number, phase == .connected else { return }
        if isReadWrite {
            hosts.prefer(hosts.other(probing.distance), at: address)
            lose(.closed, at: now)
            phase = .waiting(until: now)
            return
        }
        probing.interval = min(probing.interval * 2, .seconds(60))
        probing.deadline = now + probing.interval
        self.probing = probing
    }
}
