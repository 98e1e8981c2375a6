import AviaryCore
import AviaryWire
import NIOCore
import Zab

/// A server's end of its clients' connections.
extension Simulator {
    func accept(client wire: Wire, at server: LiveServer) -> Bool {
        let remote = RemoteAddress(host: "127.0.0.1", port: wire.id)
        wire.connection = server.core.connect(
            from: remote, at: members[server.member].now(at: now), into: &server.effects)
        setTimer(server)
        guard wire.connection != nil else { return false }
        server.clients.append(wire)
        return true
    }

    func clientLost(_ wire: Wire, _ server: LiveServer) {
        server.clients.removeAll { $0 === wire }
        guard let id = wire.connection else { return }
        step(server) { core, _, effects in core.disconnect(id, into: &effects) }
    }

    /// Passes on what has arrived, if the core wants it, and gives the connection a turn.
    func readFromClient(_ wire: Wire, _ server: LiveServer) {
        guard let id = wire.connection, !wire[.acceptor].isGone, !refusesEarly(wire, server) else {
            return
        }
        server.inherited.remove(wire.session)
        let before = server.core.statistics.packetsReceived
        var input =
            wire.wantsInput ? exchange(&wire[.acceptor].input, with: ByteBuffer()) : ByteBuffer()
        let hasInput = input.readableBytes > 0
        step(server) { core, now, effects in
            core.receive(&input, on: id, takesTurn: wire.unsentBytes == 0, at: now, into: &effects)
        }
        let isTaken = server.core.statistics.packetsReceived > before
        if hasInput, isTaken || server.core.role == .looking {
            noteClientContact(of: wire, at: server, renews: isTaken)
        }
        sendOutbox(of: id, wire, server)
    }

    func emptyOutbox(of id: ConnectionID, _ server: LiveServer) {
        guard server.core.isListed(id),
            let wire = server.clients.first(where: { $0.connection == id })
        else { return }
        if wire.unsentBytes > 0 {
            reportBacklog(of: wire, server)
        } else {
            sendOutbox(of: id, wire, server)
        }
    }

    func reportBacklog(of wire: Wire, _ server: LiveServer) {
        guard let id = wire.connection, !wire[.acceptor].isGone else { return }
        let report = BacklogReport(unsentBytes: wire.unsentBytes)
        step(server) { core, now, effects in core.report(report, of: id, at: now, into: &effects) }
        sendOutbox(of: id, wire, server)
    }

    private func sendOutbox(of id: ConnectionID, _ wire: Wire, _ server: LiveServer) {
        let outbox = server.core.takeOutbox(of: id, at: members[server.member].now(at: now))
        setTimer(server)
        send(outbox.bytes, from: .acceptor, on: wire)
        wire.wantsInput = outbox.wantsInput
        if outbox.next == .close {
            wire.isDrained = outbox.isDrained
            clientLost(wire, server)
            close(wire, by: .acceptor)
        } else if outbox.bytes.readableBytes > 0, knobs.hasSlowClients,
            wire[.initiator].node % 2 == 0
        {
            // A slow client's socket takes nothing more until a while after the last write.
            statistics[.backlogs] += 1
            wire.unsentBytes = outbox.bytes.readableBytes
            schedule(.writable(wire), in: upTo(min(knobs.tick / 4, 50_000)))
            reportBacklog(of: wire, server)
        } else if outbox.next == .takeMore
            || wire.wantsInput && wire[.acceptor].input.readableBytes > 0
        {
            schedule(.arriveMore(wire), in: 20)
        }
    }

    func takeMore(_ wire: Wire) {
        guard let server = live(wire[.acceptor].node, wire[.acceptor].life) else { return }
        readFromClient(wire, server)
    }

    func becameWritable(_ wire: Wire) {
        guard let server = live(wire[.acceptor].node, wire[.acceptor].life) else { return }
        wire.unsentBytes = 0
        reportBacklog(of: wire, server)
    }

    // MARK: Session activity

    /// Records session activity when a server receives a request from a client.
    private func noteClientContact(of wire: Wire, at server: LiveServer, renews: Bool) {
        guard let client = wire.client as? SimulatedClient, client.wire === wire,
            let session = client.establishedSession
        else { return }
        if renews { server.touch(session, at: now) }
        let since = wire.contactPeriod.flatMap { isRecent($0.upperBound) ? $0.lowerBound : nil }
        wire.contactPeriod = (since ?? now)...now
    }

    /// Whether a client that was last heard from at `time` still counts as continuously active. The
    /// limit is well below the session timeout, which allows for clock drift.
    private func isRecent(_ time: Int64) -> Bool {
        now - time <= knobs.sessionTimeout / 6
    }

    /// Checks that no other member still serves or holds an expiring session whose client has been continuously
    /// active for a whole timeout.
    private func checkDisconnected(_ session: SessionID, timeout: Int64, by leader: Int) {
        // Disconnection before expiry is guaranteed only for session timeouts of 2.6 s or more
        // (docs/guarantees.md, section 2).
        guard knobs.realTimeouts, timeout >= 3_000_000,
            let wire = clients.first(where: { $0.establishedSession == session })?.wire,
            let contactPeriod = wire.contactPeriod, isRecent(contactPeriod.upperBound),
            contactPeriod.lowerBound <= now - timeout,
            !wire[.acceptor].isGone
        else { return }
        let member = members[wire[.acceptor].node]
        guard member.pausedUntil == nil, let role = member.role, role != .leading,
            checker.goTogether(leader, member.index)
        else { return }
        fail(.disconnectedBeforeExpiry, "\(member.id) still serves \(session), which expires")
    }

    /// Records the session activity that a learner reports to its leader, or an observer to its
    /// observer master.
    func noteSessionContacts(_ message: LearnerMessage, on wire: Wire, at server: LiveServer) {
        switch message {
        case .ping:
            // Count the pings whose last byte has been consumed by now.
            let read = wire.takenByAcceptor - wire[.acceptor].input.readableBytes
            while let first = wire.touches.first, first.behind <= read {
                wire.touches.removeFirst()
                for session in first.sessions { server.touch(session, at: now) }
            }
        case .revalidate(let session, _):
            statistics[.revalidations] += 1
            server.lastRevalidation[session] = now
            server.inherited.remove(session)
        case .reclaim(let sessions, _): server.inherited.subtract(sessions.map(\.session))
        case .requests(let run):
            for request in run.requests.map(\.header) {
                if request.type == OpCode.createSession.rawValue {
                    server.lastContact[request.session] = now
                } else {
                    statistics[.writesForwarded] += 1
                }
            }
        case .ack(let first, let count): takeAcknowledgement(first, count: count, on: wire)
        default: break
        }
    }

    /// How long a leader has not heard of a session, by its own clock.
    func silence(of session: SessionID, at server: LiveServer) -> Int64 {
        let clock = members[server.member].clock
        let lastContact = max(
            server.lastContact[session] ?? 0, server.lastRevalidation[session] ?? 0,
            server.leadsSince)
        return clock.monotonic(at: now) - clock.monotonic(at: lastContact)
    }

    /// Checks a session expiry that a leader proposes.
    func checkExpiry(of session: SessionID, by server: LiveServer) {
        statistics[.sessionsExpired] += 1
        // The session timeouts of external clients are unknown here.
        if knobs.hasExternalClients { return }
        let member = members[server.member]
        let timeout = contract.shortestTimeouts[session] ?? knobs.sessionTimeout
        let silence =
            server.silenceAtExpiry.removeValue(forKey: session)
            ?? self.silence(of: session, at: server)
        note("\(member.id) lets \(session) expire, silent for \(silence / 1000) ms")
        checkDisconnected(session, timeout: timeout, by: server.member)
        if silence + 1000 < timeout {
            fail(
                .expiredOnlyIfSilent,
                "\(member.id) ends session \(session), which was heard \(silence / 1000) ms ago and"
                    + " has \(timeout / 1000) ms")
        }
        // The previous leader, and then its learners, may keep serving for a while, and their
        // clients take even longer to notice the disconnection.
        let grace = 2 * member.quorum.silenceLimit * 1000 + timeout * 2 / 3
        let led = member.clock.monotonic(at: now) - member.clock.monotonic(at: server.leadsSince)
        if server.inherited.contains(session), led + 2000 < grace {
            fail(
                .expiredOnlyIfSilent,
                "\(member.id) expires session \(session) after leading for \(led / 1000) ms, though its"
                    + " client may trust the previous leader for \(grace / 1000) ms")
        }
    }
}
