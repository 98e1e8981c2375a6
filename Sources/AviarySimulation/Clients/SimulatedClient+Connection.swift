import AviaryCore
import AviaryWire
import DequeModule
import NIOCore
import Zab

/// A simulated client's connection handling: connecting, pinging and failing over.
extension Simulator {
    /// Runs a client's next step.
    func act(_ client: SimulatedClient) {
        let think = 1 + client.random.below(knobs.thinkTime)
        schedule(.client(client.index), in: min(Int64(think), knobs.sessionTimeout / 4))
        switch client.phase {
        case .disconnected: client.connect(self)
        case .connecting, .greeting:
            // The C client waits this long for a dead server, and this briefly for a close.
            if now - client.connectedAt > client.timeout * 2 / 3 { client.drop(self) }
        case .closing:
            if now - client.lastSent > min(client.timeout, 1_500_000) { client.drop(self) }
        case .established:
            let isSilent = now - client.lastHeard > client.timeout * 2 / 3
            if knobs.hasImpatientClients, now < faultsEnd, let oldest = client.pending.first,
                now - oldest.invokedAt > 2 * knobs.tick,
                client.random.below(8) == 0
            {
                client.wire?[.initiator].isGone = true
                return client.drop(self)
            }
            // A read-only client occasionally looks for a read-write server.
            if isSilent || client.isTiredOfReading { return client.drop(self) }
            if isIdle(client) {
                client.ping(self)
            } else if now < bulkLoadUntil, client.pending.isEmpty {
                for _ in 0..<knobs.pipelineDepth {
                    client.ask(client.makeWrite(padding: Knobs.largeValueBytes), self)
                }
            } else if isQuiet(for: client) || client.pending.count >= knobs.pipelineDepth {
                if now - client.lastSent > client.timeout / 3 { client.ping(self) }
            } else {
                client.ask(client.makeRequest(), self)
            }
        }
    }

    /// Whether a client sends only pings. In a load-only run, all clients are idle between bursts,
    /// so that the ensemble stays connected by heartbeats alone.
    func isIdle(_ client: SimulatedClient) -> Bool {
        knobs.hasOnlyLoad
            ? ending == .faults && now >= bulkLoadUntil
            : knobs.hasIdleClient && client === clients.last
    }

    /// Whether a client has stopped sending requests. After the faults end, each client stops after
    /// one successful write; otherwise short epochs would keep running out of zxids.
    private func isQuiet(for client: SimulatedClient) -> Bool {
        switch ending {
        case .quiet: true
        case .healed: client.hasWrittenSince && now >= calmEnd
        case .faults, .done: false
        }
    }
}

extension SimulatedClient: WireClient {
    private func node(_ simulator: Simulator) -> Int { simulator.members.count + index }

    var name: String { "client \(index + 1)" }

    // MARK: Connecting

    func connect(_ simulator: Simulator) {
        // Rather than wait for a leader, some clients start a new session, which may be read-only.
        if takesReadOnly, simulator.now - lastHeard > 2 * timeout, random.below(2) == 0 { forget() }
        phase = .connecting
        connectedAt = simulator.now
        let member = server ?? random.below(simulator.members.count)
        simulator.note("\(name) connects to \(simulator.members[member].id)")
        wire = simulator.connect(.client, from: node(simulator), life: 0, to: member)
        wire?.client = self
    }

    func connected(_ simulator: Simulator) {
        guard phase == .connecting else { return }
        phase = .greeting
        let takeover = makeTakeover(simulator)
        isTakingOver = takeover != nil
        if let takeover { return greet(with: takeover, simulator) }

        wire?.session = session
        asksForLocal =
            knobs.localSessions && simulator.checker.history.model.creation(of: session) == nil
        if knobs.variesTimeouts {
            timeout = knobs.sessionTimeout * Int64(1 + random.below(knobs.timeoutSpread))
        }
        simulator.contract.asks(for: timeout, resuming: session)
        let request = ConnectRequest(
            lastZxidSeen: lastZxidSeen, timeoutMilliseconds: Int32(clamping: timeout / 1000),
            session: session, password: password,
            readOnly: takesReadOnly)
        greet(with: request, simulator)
    }

    /// A client without a session sometimes tries another's, with a password that it can compute.
    private func makeTakeover(_ simulator: Simulator) -> ConnectRequest? {
        guard knobs.secretStage > 0, session == .none, simulator.now < simulator.faultsEnd,
            random.below(2) == 0,
            let victim = simulator.clients.first(where: { $0.session != .none })?.session
        else { return nil }

        // Until all members require the secret, Apache's password is a right one.
        let isRequired = knobs.secretStage > SessionPasswords.Step.allCases.count
        return ConnectRequest(
            lastZxidSeen: .zero, timeoutMilliseconds: Int32(clamping: timeout / 1000),
            session: victim, password: isRequired ? victim.password : victim.password.reversed(),
            readOnly: takesReadOnly)
    }

    private func greet(with request: ConnectRequest, _ simulator: Simulator) {
        var frame = ByteBuffer()
        let start = frame.beginFrame()
        request.write(to: &frame)
        frame.endFrame(start)
        send(frame, simulator)
    }

    /// Drops the connection; pending requests may or may not take effect.
    fileprivate func drop(_ simulator: Simulator) {
        simulator.note("\(name) gives up its connection")
        if let wire { simulator.close(wire, by: .initiator) }
        disconnected(simulator)
    }

    /// Restarts the client as a new application, without a session or a last seen zxid.
    func beginAnew(_ simulator: Simulator) {
        if wire != nil { drop(simulator) }
        forget()
        lastZxidSeen = .zero
        hasWrittenSince = false
    }

    /// The writes that a drain has not answered were not applied, and never will be.
    func checkDrain(_ simulator: Simulator) {
        guard let first = pending.first, !isReadOnly else { return }
        if simulator.checker.history.lastWrite(of: session) > first.lastEarlierWrite {
            simulator.fail(.drainAnswersWrites, "a write of \(name) was applied without a reply")
        }
        // A local session's writes from an earlier connection may still commit.
        if !asksForLocal { simulator.checker.history.settle(upTo: written, of: session) }
    }

    func disconnected(_ simulator: Simulator) {
        simulator.note("\(name) is disconnected")
        if knobs.hasOnlyHiccups, phase == .established, let end = wire?[.acceptor],
            simulator.live(end.node, end.life) != nil, wire?.isDrained == false,
            pending.isEmpty || !hasLocalSession(in: simulator.checker.history.model)
        {
            simulator.fail(
                .hiccupsDisconnectNobody,
                "\(name) loses its connection to \(Knobs.id(of: end.node))")
        }
        if phase == .closing || isReadOnly { forget() }
        (isReadOnly, hasExtensions) = (false, false)
        wire = nil
        phase = .disconnected
        pending.removeAll()
        dataWatches.age()
        childWatches.age()
    }

    // MARK: Sending

    private func send(_ frame: ByteBuffer, _ simulator: Simulator) {
        guard let wire else { return }
        lastSent = simulator.now
        simulator.send(frame, from: .initiator, on: wire)
    }

    fileprivate func ping(_ simulator: Simulator) {
        var frame = ByteBuffer()
        let start = frame.beginFrame()
        RequestHeader(xid: SpecialXid.ping, type: OpCode.ping.rawValue).write(to: &frame)
        frame.endFrame(start)
        send(frame, simulator)
    }

    func ask(_ request: ClientOperation.Request, _ simulator: Simulator) {
        let operation = ClientOperation(
            xid: nextXid(), request: request, invokedAt: simulator.now,
            floor: simulator.contract.lastWritten, committed: simulator.checker.history.last,
            lastEarlierWrite: exchange(&lastSentWrite, with: written), variesACL: knobs.inheritsACLs
        )
        var frame = ByteBuffer()
        let start = frame.beginFrame()
        operation.write(to: &frame)
        frame.endFrame(start)
        if frame.readableBytes > knobs.maximumFrameLength { return }
        pending.append(operation)
        if case .close = request { phase = .closing }
        simulator.note("\(name) asks \(operation.xid): \(operation.code)")
        send(frame, simulator)
    }

    // MARK: Receiving

    func read(_ simulator: Simulator) {
        while let wire, !wire[.initiator].isGone, simulator.violation == nil {
            guard
                let length = wire[.initiator].input.getInteger(
                    at: wire[.initiator].input.readerIndex, as: Int32.self),
                wire[.initiator].input.readableBytes >= 4 + Int(length),
                wire[.initiator].input.readInteger(as: Int32.self) == length,
                let frame = wire[.initiator].input.readSlice(length: Int(length))
            else { return }
            lastHeard = simulator.now
            // The server is on a fork of the history that has been abandoned.
            if simulator.checker.isAstray(wire[.acceptor].node) { return beginAnew(simulator) }
            do throws(WireError) {
                var reader = JuteReader(frame.readableBytesSpan)
                if phase == .greeting {
                    greeted(try ConnectResponse(from: &reader), simulator)
                } else {
                    let header = try ReplyHeader(from: &reader)
                    try take(header, reader, simulator)
                }
            } catch {
                simulator.fail(.codec, "\(name) is sent what it cannot read: \(error)")
            }
        }
    }

    private func greeted(_ response: ConnectResponse, _ simulator: Simulator) {
        if isTakingOver {
            if response.session != .none {
                simulator.fail(
                    .sessionsNeedTheirPassword, "\(name) takes over session \(response.session)")
            }
            return drop(simulator)
        }
        guard response.session != .none else {
            simulator.note("\(name) learns that its session \(session) has expired")
            simulator.statistics[.sessionsRefused] += 1
            // A read-only server cannot ask a leader about an unknown session, so it treats the
            // session as local and may refuse it.
            if !asksForLocal, response.readOnly != true {
                simulator.contract.refused(
                    session, of: name, isLive: simulator.checker.history.model.isLive(session),
                    at: simulator.now)
            }
            forget()
            return drop(simulator)
        }
        if session != .none {
            simulator.statistics[.reconnections] += 1
            if response.session != session {
                simulator.fail(
                    .refusedOnlyIfEnded,
                    "\(name) asks for session \(session) and is given \(response.session)")
            }
        }
        simulator.note("\(name) has session \(response.session)")
        let isNew = session == .none
        isReadOnly = response.readOnly == true
        if isReadOnly { simulator.statistics[.readOnlySessions] += 1 }
        if isNew {
            simulator.contract.granted(timeout, to: response.session)
            let isLocal = knobs.localSessions && !isReadOnly
            simulator.statistics[isLocal ? .localSessions : .sessionsMade] += 1
        }
        session = response.session
        password = response.password
        phase = .established
        if isNew || knobs.reusesXids { lastXid = 0 }
        if !isNew, !asksForLocal, !isReadOnly {
            simulator.checker.history.settle(upTo: written, of: session)
        }
        if knobs.keeperExtensions { ask(.featureFlags, simulator) }
        if let request = reconfiguration.take() { ask(request, simulator) }
        if isNew {
            ask(.create(TreeModel.sequenceParent, data: [], .persistent), simulator)
        } else if !dataWatches.all.isEmpty || !childWatches.all.isEmpty {
            ask(
                .setWatches(
                    data: dataWatches.all.filter { !$0.isForCreation }.map(\.path),
                    exist: dataWatches.all.filter(\.isForCreation).map(\.path),
                    child: childWatches.all.map(\.path), since: lastZxidSeen), simulator)
        }
    }

    /// As in ZooKeeper, a server without a leader may show uncommitted data, but it must not accept
    /// writes.
    private func takeReadOnly(
        _ header: ReplyHeader, _ simulator: Simulator
    ) throws(WireError) {
        if header.xid == SpecialXid.ping { return }
        guard let operation = pending.popFirst(), operation.xid == header.xid else {
            return simulator.fail(
                .sessionOrder, "\(name) is answered \(header.xid), which is not its turn")
        }
        if operation.isWrite && header.error == 0 {
            simulator.fail(
                .readOnlyChangesNothing,
                "\(name) is told that \(operation.xid) is done, by a server without a leader")
        }
        if case .close = operation.request { drop(simulator) }
    }

    private func take(
        _ header: ReplyHeader, _ reader: consuming JuteReader, _ simulator: Simulator
    ) throws(WireError) {
        var reader = reader
        if header.xid == SpecialXid.notification {
            return receiveNotice(try WatchNotice(from: &reader), header.zxid, simulator)
        }
        if isReadOnly { return try takeReadOnly(header, simulator) }
        if header.zxid > .zero {
            if header.zxid < lastZxidSeen {
                simulator.fail(
                    .zxidsRise,
                    "\(name) sees zxid \(header.zxid) after \(lastZxidSeen), in answer to"
                        + " \(header.xid)")
            }
            lastZxidSeen = max(lastZxidSeen, header.zxid)
        }
        if header.xid == SpecialXid.ping { return checkWatches(header.zxid, simulator) }
        guard let operation = pending.popFirst(), operation.xid == header.xid else {
            return simulator.fail(
                .sessionOrder, "\(name) is answered \(header.xid), which is not its turn")
        }
        simulator.note(
            "\(name) is answered \(header.xid): zxid \(header.zxid), error \(header.error)")
        try judge(operation, header, reader, simulator)
        if operation.isWrite { service.answered(operation, of: name, in: simulator) }
        if operation.isWrite, header.error == 0, simulator.isHealed(since: operation.invokedAt) {
            hasWrittenSince = true
        }
        if case .close = operation.request {
            simulator.statistics[.sessionsClosed] += 1
            drop(simulator)
        }
    }
}

/// The body of a notification.
struct WatchNotice {
    let type: Int32
    let path: Path

    init(from reader: inout JuteReader) throws(WireError) {
        type = try reader.readInt()
        _ = try reader.readInt()
        path = try reader.readPath()
    }
}
