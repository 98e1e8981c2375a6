import AviaryCore
import AviaryStorage
import AviaryWire
import DequeModule
import NIOCore
import Zab

/// The quorum port: the encoded messages between the leader and its learners.
extension Simulator {
    func carryOut(_ order: StepEffects.Peer, of server: LiveServer) {
        switch order {
        case .vote(let notification, let other):
            send(notification, from: server.member, to: other)
        case .listen: if hasClosedPorts { listenLate(server) } else { listen(server) }
        case .sendToLearner(let message, let link):
            if case .revalidated(let session, false) = message {
                server.lastRevalidation[session] = nil
            }
            if case .leaderInfo = message { server.hasMetLeader = true }
            if case .newLeader(let zxid, _) = message, !server.isMaster {
                checker.leads(zxid.epoch, by: server.member)
            }
            guard let wire = learner(link, of: server) else { return }
            for piece in cut(message) { send(piece, on: wire, of: server) }
        case .sendToLearners(let message, let links):
            for link in links { carryOut(.sendToLearner(message, link), of: server) }
        case .sendSnapshot(let zxid, let snapshot, let link):
            if let wire = learner(link, of: server) { send(snapshot, zxid, on: wire, of: server) }
        case .readLog(let start, let end, let link):
            guard let wire = learner(link, of: server) else { return }
            readLog(from: start, through: end, for: wire, of: server)
        case .awaitDrain(let link):
            guard let wire = learner(link, of: server) else { return }
            wire.isStreaming = true
            if sabotage == .ignoresBackpressure { return report(.drained(link), to: server) }
            wire.pipes[Wire.Side.initiator.rawValue].queue.appendMark()
            flushQueue(of: wire, from: .acceptor)
        case .disconnectLearner(let link):
            guard let wire = learner(link, of: server) else { return }
            server.learners.removeAll { $0 === wire }
            close(wire, by: .acceptor)
        case .disconnectLearners: disconnectLearners(of: server)
        case .connect(let leader, let link): connect(server, to: leader, link)
        case .sendToLeader(let message, let link):
            if let wire = leader(link, of: server) { send(message, on: wire, of: server) }
        case .disconnectLeader(let link):
            if server.welcome == .refusing { server.welcome = .parking }
            guard let wire = leader(link, of: server) else { return }
            server.leader = nil
            close(wire, by: .initiator)
        case .readLeader(let isReading, let link):
            guard let wire = leader(link, of: server) else { return }
            wire.isLearnerReading = isReading
            scheduleArrival(wire, .initiator)
        case .configure: break
        }
    }

    private func learner(_ link: LinkID, of server: LiveServer) -> Wire? {
        server.learners.first { $0.leaderLink == link }
    }

    private func leader(_ link: LinkID, of server: LiveServer) -> Wire? {
        guard let wire = server.leader, case .quorum(link) = wire.purpose else { return nil }
        return wire
    }

    // MARK: A leader's end

    func accept(learner wire: Wire, at server: LiveServer) -> Bool {
        if knobs.hasObserverMasters, server.isMaster == members[wire[.initiator].node].isVoter {
            return false
        }
        switch server.welcome {
        case .refusing: return false
        case .listening: schedule(.announce(wire), in: 0)
        case .parking:
            if hasClosedPorts { return false }
            server.parked.append(wire)
            schedule(.unpark(wire), in: min(2 * knobs.tick, 1_000_000))
        }
        return true
    }

    func listen(_ server: LiveServer) {
        server.listensAt = nil
        server.welcome = .listening
        for wire in server.parked { schedule(.announce(wire), in: 0) }
        server.parked = []
    }

    func announce(_ wire: Wire) {
        if wire[.acceptor].isGone { return }
        guard let server = live(wire[.acceptor].node, wire[.acceptor].life) else {
            return abandon(wire, by: .acceptor)
        }
        guard server.welcome == .listening else { return close(wire, by: .acceptor) }
        wire.isAnnounced = true
        server.learners.append(wire)
        step(server) { core, now, effects in
            core.step(.quorum(.learnerConnected(wire.leaderLink)), at: now, into: &effects)
        }
        readFromLearner(wire, server)
    }

    /// Closes a parked connection that has timed out waiting for this server to lead.
    func unpark(_ wire: Wire) {
        guard let server = live(wire[.acceptor].node, wire[.acceptor].life),
            server.parked.contains(where: { $0 === wire })
        else { return }
        server.parked.removeAll { $0 === wire }
        close(wire, by: .acceptor)
    }

    private func disconnectLearners(of server: LiveServer) {
        checker.roleEnded(server.member)
        server.listensAt = nil
        server.welcome = .parking
        for wire in server.learners { close(wire, by: .acceptor) }
        server.learners = []
    }

    func learnerLost(_ wire: Wire, _ server: LiveServer) {
        server.parked.removeAll { $0 === wire }
        guard server.learners.contains(where: { $0 === wire }) else { return }
        server.learners.removeAll { $0 === wire }
        step(server) { core, now, effects in
            core.step(.quorum(.learnerLost(wire.leaderLink)), at: now, into: &effects)
        }
    }

    func readFromLearner(_ wire: Wire, _ server: LiveServer) {
        guard wire.isAnnounced, !wire[.acceptor].isGone, violation == nil else { return }
        var lists: [[LearnerMessage]] = []
        takePackets(wire, .acceptor) { packets throws(WireError) in
            try packets.takeMessages(packetDecoder, into: &lists)
        }
        for messages in lists {
            for message in messages {
                note(
                    "\(Knobs.id(of: wire[.initiator].node)) -> "
                        + "\(members[server.member].id) \(message.words)")
                noteSessionContacts(message, on: wire, at: server)
                switch message {
                case .followerInfo(let info, _), .observerInfo(let info, _):
                    wire.isStreaming = info?.summary?.holdsClients == true
                default: break
                }
            }
            let incoming = messages
            step(server) { core, now, effects in
                core.step(
                    .quorum(.receivedFromLearner(incoming, wire.leaderLink)), at: now,
                    into: &effects)
            }
        }
        guard !wire[.acceptor].isGone, wire[.acceptor].input.readableBytes > 0,
            sabotage != .ignoresPartialMessages
        else { return }
        step(server) { core, now, effects in
            core.step(.quorum(.learnerSending(wire.leaderLink)), at: now, into: &effects)
        }
    }

    private func send(_ message: LeaderMessage, on wire: Wire, of server: LiveServer) {
        checkRoundTrip(of: message)
        var bytes = ByteBuffer()
        for message in withInjectedBug(message, to: wire, by: server) { message.write(to: &bytes) }
        noteOwed(message, on: wire)
        enqueue(bytes, from: .acceptor, on: wire)
    }

    private func send(
        _ snapshot: TreeSnapshot, _ zxid: Zxid, on wire: Wire, of server: LiveServer
    ) {
        var zxid = zxid
        let repeated = repeated(after: &zxid, to: wire[.initiator].node, by: server)
        let log = checker.replicas[server.member].log
        wire.sentTree = checker.ledger.last(of: log, upTo: zxid)
        var bytes = ByteBuffer()
        LeaderMessage.snap(zxid).write(to: &bytes)
        enqueue(bytes, from: .acceptor, on: wire)
        wire.pipes[Wire.Side.initiator.rawValue].queue.append(snapshot)
        flushQueue(of: wire, from: .acceptor)
        for message in repeated { send(message, on: wire, of: server) }
    }

    // MARK: A learner's end

    private func connect(_ server: LiveServer, to leader: ServerID, _ link: LinkID) {
        server.welcome = .refusing
        for wire in server.parked { close(wire, by: .acceptor) }
        server.parked = []
        if let old = server.leader { close(old, by: .initiator) }
        server.leader = connect(
            .quorum(link), from: server.member, life: server.life, to: Int(leader.rawValue) - 1)
    }

    func leaderLost(_ wire: Wire, _ link: LinkID, _ server: LiveServer) {
        guard server.leader === wire else { return }
        server.leader = nil
        step(server) { core, now, effects in
            core.step(.quorum(.leaderLost(link)), at: now, into: &effects)
        }
    }

    private func send(_ message: LearnerMessage, on wire: Wire, of server: LiveServer) {
        checkRoundTrip(of: message)
        var bytes = ByteBuffer()
        if sabotage == .skipsSettling, case .requests(let run) = message,
            run.requests.map(\.header.session) == [.none]
        {
            LeaderMessage.sync.write(to: &bytes)
            return send(bytes, from: .acceptor, on: wire)
        }
        for message in acknowledging(message, on: wire) { message.write(to: &bytes) }
        if case .ack(let zxid, _) = message, zxid.beginsEpoch {
            checker.acknowledges(zxid.epoch, of: wire[.acceptor].node, by: server.member)
        }
        addForeign(message, to: &bytes)
        enqueue(bytes, from: .initiator, on: wire)
        if case .ping(let zxid, _) = message, zxid.round == nil {
            // Learners do not report local sessions in pings, so activity from before a session's
            // upgrade must not be counted.
            let sessions = server.touched.filter {
                !knobs.localSessions || server.core.tree.sessions[$0] != nil
            }
            wire.touches.append((behind: wire.sentToAcceptor, sessions: sessions))
            server.touched = []
        }
    }

    /// Occasionally adds an invalid forwarded request. Apache learners do forward such requests: a
    /// `check` outside a multi permanently breaks an Apache ensemble (H.9 in
    /// Tests/Pitfalls.md).
    private func addForeign(_ message: LearnerMessage, to bytes: inout ByteBuffer) {
        guard knobs.hasForeignRequests, case .requests(let run) = message,
            let request = run.requests.last, oneIn(10)
        else { return }
        statistics[.foreignRequests] += 1
        let isCheck = oneIn(2)
        let header = RequestRun.Header(
            session: request.header.session,
            cxid: isCheck ? Self.foreignCheckXid : Self.foreignCheckXid - 1,
            type: isCheck ? OpCode.check.rawValue : Int32(random.below(200)) + 200,
            identities: request.header.identities)
        let foreign = ForwardedRequest(header, body: request.body)
        LearnerMessage.requests(RequestRun(foreign)).write(to: &bytes)
    }

    func readFromLeader(_ wire: Wire, _ link: LinkID, _ server: LiveServer) {
        while !wire[.initiator].isGone, violation == nil {
            if let snapshot = wire.snapshot {
                guard takeTree(snapshot, wire, link, server) else {
                    return receivePart(link, server)
                }
            }
            var messages: [LeaderMessage] = []
            takePackets(wire, .initiator) { packets throws(WireError) in
                try packets.takeMessages(packetDecoder, into: &messages)
            }
            let incoming = messages.flatMap(cut).flatMap { sabotaged($0, on: wire) }
            deliver(incoming, wire, link, server)
            guard wire.snapshot == nil else { continue }
            let isPartial = !wire[.initiator].isGone && wire[.initiator].input.readableBytes > 0
            if isPartial { receivePart(link, server) }
            return
        }
    }

    /// Reports to the core that part of a message or snapshot has arrived.
    private func receivePart(_ link: LinkID, _ server: LiveServer) {
        if sabotage == .ignoresPartialMessages { return }
        members[server.member].leaderContactAt = now
        step(server) { core, now, effects in
            core.step(.quorum(.leaderProgressed(link)), at: now, into: &effects)
        }
    }

    private func deliver(
        _ messages: [LeaderMessage], _ wire: Wire, _ link: LinkID, _ server: LiveServer
    ) {
        if messages.isEmpty { return }
        for message in messages {
            note(
                "\(Knobs.id(of: wire[.acceptor].node)) -> "
                    + "\(members[server.member].id) \(message.words)")
            noteHistory(message, on: wire)
            count(message, to: server)
        }
        members[server.member].leaderContactAt = now
        if case .snap(let zxid) = messages.last {
            wire.snapshot = (
                zxid,
                SimulatedTreeReader(
                    hashSeed: random.next(), extendedTypes: knobs.hasExternalClients)
            )
        }
        step(server) { core, now, effects in
            core.step(.quorum(.receivedFromLeader(messages, link)), at: now, into: &effects)
        }
    }

    private func count(_ message: LeaderMessage, to server: LiveServer) {
        switch message {
        case .leaderInfo: server.hasMetLeader = true
        case .diff: statistics[.diffs] += 1
        case .trunc: statistics[.truncs] += 1
        case .snap: statistics[.snaps] += 1
        case .upToDate where !members[server.member].isVoter:
            statistics[.observersSynchronized] += 1
        default: break
        }
    }

    /// - Returns: false if the snapshot has not fully arrived.
    private func takeTree(
        _ snapshot: (zxid: Zxid, reader: SimulatedTreeReader), _ wire: Wire, _ link: LinkID,
        _ server: LiveServer
    ) -> Bool {
        do throws(StorageError) {
            let tree = try snapshot.reader.take(
                &wire[.initiator].input, zxid: snapshot.zxid)
            guard let tree else { return false }
            wire.snapshot = nil
            checker.replicas[server.member].restoredAt =
                checker.replicas[wire[.acceptor].node].restoredAt
            checker.received(wire.sentTree, as: snapshot.zxid, by: server.member)
            step(server) { core, now, effects in
                guard let tree = tree.take() else { return }
                core.receive(
                    tree: tree, of: snapshot.zxid, over: link, at: now, into: &effects)
            }
            return true
        } catch {
            fail(.codec, "a leader's tree cannot be read: \(error.message)")
            return false
        }
    }

    // MARK: Both

    /// Sends a message, and closes the link if its send queue overflows. A snapshot does not count,
    /// because it is serialized as the link drains.
    private func enqueue(_ bytes: ByteBuffer, from side: Wire.Side, on wire: Wire) {
        wire.pipes[side.other.rawValue].queue.append(bytes, of: 1)
        flushQueue(of: wire, from: side)
        guard wire.pipes[side.other.rawValue].queue.byteCount > knobs.linkQueueBytes else { return }
        note("the send queue of \(Knobs.id(of: wire[side].node)) is full")
        breakOff(wire, within: Int64(knobs.linkDelay))
    }

    private func takePackets(
        _ wire: Wire, _ side: Wire.Side,
        _ take: (inout PacketBuffer) throws(WireError) -> Void
    ) {
        var packets = PacketBuffer()
        packets.bytes = wire[side].input
        do throws(WireError) {
            try take(&packets)
        } catch {
            fail(.codec, "what came over a link cannot be read: \(error)")
        }
        packets.tidy()
        wire[side].input = packets.bytes
    }

    private var packetDecoder: QuorumPacketDecoder {
        QuorumPacketDecoder(maximumLength: knobs.maximumTransactionBytes)
    }

    /// Drops the links of a server that has stopped.
    func dropLinks(of server: LiveServer) {
        for wire in server.learners + server.parked + server.clients {
            abandon(wire, by: .acceptor)
        }
        if let wire = server.leader { abandon(wire, by: .initiator) }
        for other in members.indices where other != server.member {
            breakElection(server.member, other)
        }
    }
}
