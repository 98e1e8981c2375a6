import DequeModule
package import NIOCore

extension ClientSession {
    /// A server that says nothing for so long is given up.
    var readLimit: TimeAmount { .nanoseconds(negotiatedTimeout.nanoseconds / 3 * 2) }
    var pingInterval: TimeAmount { .nanoseconds(negotiatedTimeout.nanoseconds / 3) }

    /// A lock is confirmed after a sixth of the timeout and given up after half, so its holder has to try another
    /// server well before `readLimit`.
    private var silenceDeadline: NIODeadline {
        guard let urgent, !sent.isEmpty, hosts.targetCount > 1 else { return lastHeard + readLimit }
        let limit = TimeAmount.nanoseconds(negotiatedTimeout.nanoseconds / 8)
        return min(lastHeard + readLimit, max(lastHeard, urgent.since) + limit)
    }

    mutating func markUrgent(_ sequence: UInt64, at now: NIODeadline) {
        urgent = urgent ?? (sequence, now)
    }

    /// How long an attempt to connect may take, with the handshake.
    var attemptLimit: TimeAmount { hosts.attemptLimit(negotiatedTimeout) }

    /// When the session has surely ended at the ensemble as well, which counts in whole ticks; nil while there
    /// is a connection. Deviation: Java counts from the last word of a server, which may have heard later ones
    /// from here. Source: ClientCnxn.expirationTimeout, ZooKeeper 3.9.5.
    private var expiry: NIODeadline? {
        guard settings.configuration.expiresSessionLocally else { return nil }
        return cutOffSince.map { $0 + .nanoseconds(negotiatedTimeout.nanoseconds / 3 * 4) }
    }

    /// How long to wait for a first connection; nil: without a limit, or there has been one.
    package var firstConnectionTimeout: Duration? {
        hasBeenConnected ? nil : settings.configuration.firstConnectionTimeout
    }

    /// When requests fail that wait for the first connection.
    private var firstConnectionDeadline: NIODeadline? {
        guard let limit = firstConnectionTimeout, let first = queued.first else { return nil }
        return first.queuedAt + TimeAmount(limit)
    }

    /// When `timePassed` is to be called, unless something else happens first.
    package var deadline: NIODeadline? {
        var earliest = requestDeadline
        func consider(_ other: NIODeadline?) {
            guard let other else { return }
            earliest = earliest.map { min($0, other) } ?? other
        }
        consider(firstConnectionDeadline)
        consider(expiry)
        switch phase {
        case .idle: break
        case .ended: return nil
        case .waiting(let until), .connecting(let until), .handshaking(let until),
            .authenticating(let until):
            consider(until)
        case .connected:
            consider(lastSent + pingInterval)
            consider(silenceDeadline)
            consider(closeDeadline)
            consider(probing?.deadline)
        }
        return earliest
    }

    /// Does what is due. Early calls do no harm.
    package mutating func timePassed(at now: NIODeadline) {
        timeOutRequests(at: now)
        if let expiry, now >= expiry {
            end(.sessionExpired)
        } else if let firstConnectionDeadline, now >= firstConnectionDeadline {
            // All of them, so that none overtakes another.
            failQueued(.timedOut, detail: unreachability)
        }
        switch phase {
        case .idle, .ended: break
        case .waiting(let until):
            if now >= until { beginAttempt(at: now) }
        case .connecting(let until), .handshaking(let until), .authenticating(let until):
            if now >= until { lose(silence, at: now) }
        case .connected: watchConnection(at: now)
        }
    }

    private mutating func watchConnection(at now: NIODeadline) {
        if let closeDeadline, now >= closeDeadline {
            end(.closed)
        } else if now >= silenceDeadline {
            lose(.silent, at: now)
        } else {
            if now >= lastSent + pingInterval { ping(at: now) }
            probeIfDue(at: now)
        }
    }

    private mutating func timeOutRequests(at now: NIODeadline) {
        guard let requestDeadline, now >= requestDeadline else { return }
        var earliest: NIODeadline?
        var overdue: [UInt64] = []
        func look(_ deadline: NIODeadline?, _ sequence: UInt64) {
            guard let deadline else { return }
            if deadline <= now {
                overdue.append(sequence)
            } else {
                earliest = earliest.map { min($0, deadline) } ?? deadline
            }
        }
        for request in sent where request.ticket != nil {
            look(request.deadline, request.sequence)
        }
        for request in sentCredentials where request.ticket != nil {
            look(request.deadline, request.sequence)
        }
        for request in queued { look(request.deadline, request.sequence) }
        self.requestDeadline = earliest
        for sequence in overdue { withdraw(sequence, .timedOut) }
    }
}
