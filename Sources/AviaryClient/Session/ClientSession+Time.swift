import AviaryWire
import DequeModule
package import NIOCore

extension ClientSession {
    /// When to abandon a server that does not respond. While the confirmation of a lock is outstanding,
    /// that is well before the read limit.
    private var silenceDeadline: NIODeadline {
        guard let urgentSince, let oldest = sent.first, hosts.targetCount > 1,
            !(wasUploadAbandoned && isUploading)
        else { return lastHeard + timers.readLimit }
        let waitingSince = max(lastHeard, urgentSince, oldest.writtenAt, upload.advancedAt)
        return min(lastHeard + timers.readLimit, waitingSince + timers.patience)
    }

    /// The timeout of a connection attempt, including the handshake.
    var attemptLimit: TimeAmount { hosts.attemptLimit(negotiatedTimeout) }

    /// When the client declares its session expired; nil while connected.
    ///
    /// Source: ClientCnxn.expirationTimeout, ZooKeeper 3.9.5. Deviation: this client counts from
    /// the loss of the connection. Java's counts from the last packet it received, although the
    /// server may have heard from the client since then.
    private var expiry: NIODeadline? {
        guard settings.configuration.expiresSessionLocally else { return nil }
        return cutOffSince.map { $0 + timers.expiry }
    }

    /// The timeout for the first connection; nil if unlimited or after the first connection.
    package var firstConnectionTimeout: Duration? {
        hasBeenConnected ? nil : settings.configuration.firstConnectionTimeout
    }

    /// When requests that wait for the first connection time out.
    private var firstConnectionDeadline: NIODeadline? {
        guard let limit = firstConnectionTimeout, let first = queued.first else { return nil }
        return first.queuedAt + TimeAmount(limit)
    }

    /// When `timePassed` must be called next.
    package var deadline: NIODeadline? {
        var earliest = requestDeadline
        func consider(_ other: NIODeadline?) {
            guard let other else { return }
            earliest = earliest.map { min($0, other) } ?? other
        }
        consider(firstConnectionDeadline)
        consider(expiry)
        consider(drainDeadline)
        switch phase {
        case .idle: break
        case .ended: return nil
        case .waiting(let until), .connecting(let until), .handshaking(let until),
            .authenticating(let until):
            consider(until)
        case .connected:
            consider(lastSent + timers.pingInterval)
            consider(silenceDeadline)
            consider(uploadDeadline)
            consider(closeDeadline)
            consider(probing?.deadline)
        }
        return earliest
    }

    /// Handles all deadlines that have passed. Calling it early is harmless.
    package mutating func timePassed(at now: NIODeadline) {
        timeOutRequests(at: now)
        if let drainDeadline, now >= drainDeadline { stopWaitingForServer() }
        if let expiry, now >= expiry {
            end(.sessionExpired)
        } else if let firstConnectionDeadline, now >= firstConnectionDeadline {
            // Fail all queued requests, so that no later request overtakes a failed one.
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
            if now >= lastSent + timers.pingInterval { ping(at: now) }
            upload.measuredAt = now
            probeIfDue(at: now)
        }
    }

    private mutating func timeOutRequests(at now: NIODeadline) {
        guard let requestDeadline, now >= requestDeadline else { return }
        var earliest: NIODeadline?
        func isOverdue(_ deadline: NIODeadline?) -> Bool {
            guard let deadline else { return false }
            if deadline > now { earliest = earliest.map { min($0, deadline) } ?? deadline }
            return deadline <= now
        }
        for index in sent.indices where sent[index].ticket != nil && isOverdue(sent[index].deadline)
        {
            abandonSent(at: index, .timedOut)
        }
        for request in sentCredentials where request.ticket != nil && isOverdue(request.deadline) {
            withdraw(request.sequence, .timedOut)
        }
        for request in queuedUrgent where isOverdue(request.deadline(in: window)) {
            fail(request, .timedOut)
        }
        queuedUrgent.removeAll { [window] in isOverdue($0.deadline(in: window)) }
        for request in queued where isOverdue(request.deadline(in: window)) {
            withdraw(request.sequence, .timedOut)
        }
        self.requestDeadline = earliest
    }
}
