import AviaryWire
package import NIOCore

/// A session that shuts down stays alive for its last users, but they do not sit out an outage.
extension ClientSession {
    enum Drain: Hashable, Sendable {
        /// Left when the connection is lost.
        case connected
        /// Requests wait until a server answers, each has been tried once, or the time is up.
        case reconnecting(until: NIODeadline)
        /// Requests fail, until a later attempt succeeds.
        case unreachable
    }

    package mutating func beginDraining(at now: NIODeadline) {
        switch phase {
        case .connected: drain = .connected
        case .idle, .ended: stopWaitingForServer()
        case .waiting, .connecting, .handshaking, .authenticating:
            guard isKnownToQuorum else { return stopWaitingForServer() }
            beginLastRound(at: now)
            if case .waiting = phase { beginAttempt(at: now) }
        }
    }

    /// Call after a lost connection or a failed attempt.
    mutating func continueDraining(at now: NIODeadline) {
        switch drain {
        case .connected: beginLastRound(at: now)
        case .reconnecting: if hosts.hasTriedAll { stopWaitingForServer() }
        case .unreachable, nil: break
        }
    }

    var drainDeadline: NIODeadline? {
        if case .reconnecting(let until) = drain { until } else { nil }
    }

    mutating func stopWaitingForServer() {
        drain = .unreachable
        failQueued(.closed)
    }

    private mutating func beginLastRound(at now: NIODeadline) {
        hosts.resetBackoff()
        drain = .reconnecting(until: now + timers.patience)
    }
}
