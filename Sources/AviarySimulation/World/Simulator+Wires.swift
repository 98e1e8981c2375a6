import AviaryCore
import AviaryStorage
import AviaryWire
import DequeModule
import NIOCore
import Zab

/// Simulated connections, which deliver data in order.
extension Simulator {
    // MARK: Opening

    func connect(_ purpose: Wire.Purpose, from node: Int, life: Int, to member: Int) -> Wire {
        wireCount += 1
        let wire = Wire(
            id: wireCount, purpose: purpose, from: Wire.End(node: node, life: life),
            to: Wire.End(node: member, life: 0), at: now)
        wire.pipes[Wire.Side.initiator.rawValue].queue = SendQueue(
            pieceBytes: knobs.snapshotPieceBytes)
        schedule(.opened(wire), in: upTo(Int64(2 * knobs.linkDelay)))
        return wire
    }

    /// Handles a connection attempt that reaches the server, which accepts or refuses it.
    func open(_ wire: Wire) {
        guard wire.state == .opening, !wire[.initiator].isGone else { return }
        let (from, to) = (wire[.initiator].node, wire[.acceptor].node)
        let cutEnd = max(
            network.cutEnd(from: from, to: to), network.cutEnd(from: to, to: from),
            portBlockEnd(wire))
        if cutEnd > now {
            if knobs.realTimeouts { return schedule(.opened(wire), in: 1_000_000) }
            let timeout = wire.openedAt + 4 * knobs.tick
            if cutEnd < timeout { return schedule(.opened(wire), at: cutEnd + upTo(knobs.tick)) }
            return refuse(wire, in: timeout - now)
        }
        guard let server = members[to].server else {
            guard knobs.hasSilentMachines, case .client = wire.purpose else {
                return refuse(wire, in: upTo(1000))
            }
            return schedule(.opened(wire), in: 1_000_000)
        }
        wire[.acceptor].life = server.life
        let isAccepted =
            switch wire.purpose {
            case .quorum: accept(learner: wire, at: server)
            case .client: accept(client: wire, at: server)
            }
        guard isAccepted else { return refuse(wire, in: upTo(1000)) }
        wire.state = .open
        opened(wire)
    }

    private func opened(_ wire: Wire) {
        switch wire.purpose {
        case .client: wire.client?.connected(self)
        case .quorum(let link):
            guard let server = live(wire[.initiator].node, wire[.initiator].life) else { return }
            step(server) { core, now, effects in
                core.step(.quorum(.leaderConnected(link)), at: now, into: &effects)
            }
        }
    }

    private func refuse(_ wire: Wire, in delay: Int64) {
        wire.state = .refused
        wire[.acceptor].isGone = true
        put(.end, toward: .initiator, of: wire, at: now + delay)
    }

    // MARK: Sending

    func send(_ bytes: ByteBuffer, from side: Wire.Side, on wire: Wire) {
        guard wire.state == .open, !wire[side].isGone, bytes.readableBytes > 0 else { return }
        journal.mix(bytes)
        if side == .initiator { wire.sentToAcceptor += bytes.readableBytes }
        if case .quorum = wire.purpose, knobs.linkBytesPerSecond > 0 {
            return trickle(bytes, from: side, wire)
        }
        var rest = bytes
        // Occasionally split the write in two, so that messages arrive fragmented.
        if rest.readableBytes > 1, oneIn(6) {
            let count = 1 + random.below(rest.readableBytes - 1)
            if let piece = rest.readSlice(length: count) { put(.bytes(piece), from: side, wire) }
        }
        put(.bytes(rest), from: side, wire)
    }

    /// Sends bytes at the link's bandwidth, in chunks that each take 100 ms to transmit.
    private func trickle(_ bytes: ByteBuffer, from side: Wire.Side, _ wire: Wire) {
        var rest = bytes
        let rate = knobs.linkBytesPerSecond
        while rest.readableBytes > 0,
            let piece = rest.readSlice(length: min(rest.readableBytes, rate / 10 + 1))
        {
            let start = max(now, wire.pipes[side.other.rawValue].lastArrival)
            let arrival = start + Int64(piece.readableBytes * 1_000_000 / rate)
            put(.bytes(piece), toward: side.other, of: wire, at: arrival)
        }
    }

    private func put(_ segment: Wire.Segment, from side: Wire.Side, _ wire: Wire) {
        var arrival = now + upTo(Int64(knobs.linkDelay))
        if side == .acceptor, case .quorum = wire.purpose {
            let slowUntil = members[wire[.initiator].node].linkSlowUntil
            let previous = wire.pipes[Wire.Side.initiator.rawValue].lastArrival
            arrival = max(arrival, min(slowUntil, max(now, previous) + 400_000))
        }
        put(segment, toward: side.other, of: wire, at: arrival)
    }

    /// Writes the queue of a quorum link. A narrow link's socket has no buffer, so it accepts a
    /// write when its last byte arrives.
    func flushQueue(of wire: Wire, from side: Wire.Side) {
        let pipe = side.other.rawValue
        while !wire[side].isGone, case let isWritable = wire.pipes[pipe].unacceptedCount < 2,
            let output = wire.pipes[pipe].queue.next(isWritable: isWritable)
        {
            guard case .write(let bytes, let receipt) = output else {
                put(.drained, toward: side.other, of: wire, at: now)
                continue
            }
            send(bytes, from: side, on: wire)
            if knobs.linkBytesPerSecond == 0 {
                wire.pipes[pipe].queue.accepted(receipt)
            } else {
                wire.pipes[pipe].unacceptedCount += 1
                put(.accepted(receipt), toward: side.other, of: wire, at: now)
            }
        }
    }

    private func portBlockEnd(_ wire: Wire) -> Int64 {
        if case .quorum = wire.purpose { members[wire[.acceptor].node].portBlockedUntil } else { 0 }
    }

    private func put(
        _ segment: Wire.Segment, toward side: Wire.Side, of wire: Wire, at time: Int64
    ) {
        let arrival = max(wire.pipes[side.rawValue].lastArrival, time)
        wire.pipes[side.rawValue].lastArrival = arrival
        wire.pipes[side.rawValue].segments.append((at: arrival, segment: segment))
        scheduleArrival(wire, side)
    }

    func scheduleArrival(_ wire: Wire, _ side: Wire.Side) {
        guard !wire.pipes[side.rawValue].isScheduled,
            let first = wire.pipes[side.rawValue].segments.first
        else { return }
        scheduleArrival(wire, side, at: first.at)
    }

    private func scheduleArrival(_ wire: Wire, _ side: Wire.Side, at time: Int64) {
        wire.pipes[side.rawValue].isScheduled = true
        schedule(.arrive(wire, side), at: time)
    }

    // MARK: Arriving

    func arrive(_ wire: Wire, _ side: Wire.Side) {
        wire.pipes[side.rawValue].isScheduled = false
        guard let first = wire.pipes[side.rawValue].segments.first, !wire[side].isGone,
            side == .acceptor || wire.isLearnerReading
        else {
            return
        }
        let (from, to) = (wire[side.other].node, wire[side].node)
        let cutEnd = max(network.cutEnd(from: from, to: to), portBlockEnd(wire))
        let due =
            knobs.realTimeouts
            ? Network.retransmission(ofSegmentSentAt: first.at, after: cutEnd)
            : max(first.at, cutEnd)
        if due > now { return scheduleArrival(wire, side, at: due) }
        let isBusy = !wire.pipes[side.rawValue].isReaderBusy && oneIn(knobs.busyReaders)
        wire.pipes[side.rawValue].isReaderBusy = isBusy
        if isBusy {
            return scheduleArrival(wire, side, at: now + upTo(Int64(knobs.linkDelay)))
        }
        switch first.segment {
        case .end: receiveEnd(of: wire, side)
        case .drained:
            wire.pipes[side.rawValue].segments.removeFirst()
            scheduleArrival(wire, side)
            if let server = live(wire[.acceptor].node, wire[.acceptor].life) {
                report(.drained(wire.leaderLink), to: server)
            }
        case .accepted(let receipt):
            wire.pipes[side.rawValue].segments.removeFirst()
            wire.pipes[side.rawValue].queue.accepted(receipt)
            wire.pipes[side.rawValue].unacceptedCount -= 1
            flushQueue(of: wire, from: side.other)
            scheduleArrival(wire, side)
        case .bytes:
            takeBytes(wire, side)
            scheduleArrival(wire, side)
            read(wire, side)
        }
    }

    /// Takes everything that has arrived by now, like one socket read.
    private func takeBytes(_ wire: Wire, _ side: Wire.Side) {
        var writes = 0
        while let next = wire.pipes[side.rawValue].segments.first, next.at <= now,
            case .bytes(var bytes) = next.segment
        {
            wire.pipes[side.rawValue].segments.removeFirst()
            if side == .acceptor { wire.takenByAcceptor += bytes.readableBytes }
            if wire[side].input.readableBytes == 0 {
                wire[side].input = bytes
            } else {
                wire[side].input.writeBuffer(&bytes)
            }
            writes += 1
            if knobs.takesSingleSteps, case .quorum = wire.purpose { break }
        }
        if case .quorum = wire.purpose, writes > 1 { statistics[.gatheredReads] += 1 }
    }

    private func read(_ wire: Wire, _ side: Wire.Side) {
        switch wire.purpose {
        case .client:
            if side == .initiator {
                wire.client?.read(self)
            } else if let server = live(wire[side].node, wire[side].life) {
                readFromClient(wire, server)
            }
        case .quorum(let link):
            guard let server = live(wire[side].node, wire[side].life) else { return }
            if side == .initiator {
                readFromLeader(wire, link, server)
            } else {
                readFromLearner(wire, server)
            }
        }
    }

    func receiveEnd(of wire: Wire, _ side: Wire.Side) {
        wire[side].isGone = true
        switch wire.purpose {
        case .client:
            if side == .initiator {
                if wire.isDrained { (wire.client as? SimulatedClient)?.checkDrain(self) }
                wire.client?.disconnected(self)
            } else if let server = live(wire[side].node, wire[side].life) {
                clientLost(wire, server)
            }
        case .quorum(let link):
            guard let server = live(wire[side].node, wire[side].life) else { return }
            if side == .initiator {
                leaderLost(wire, link, server)
            } else {
                learnerLost(wire, server)
            }
        }
    }

    // MARK: Ending

    /// Closes one side. The other side receives the remaining data and then EOF; the closing side
    /// gets no more events.
    func close(_ wire: Wire, by side: Wire.Side) {
        if wire[side].isGone { return }
        wire[side].isGone = true
        guard wire.state == .open else { return }
        dropBacklog(of: wire, from: side)
        put(.end, from: side, wire)
    }

    /// Discards the backlog of a slow link. The backlog is in the sender's socket buffer, so a
    /// reset or a crash loses it.
    private func dropBacklog(of wire: Wire, from side: Wire.Side) {
        guard side == .acceptor, case .quorum = wire.purpose,
            members[wire[.initiator].node].linkSlowUntil > now
        else { return }
        wire.pipes[Wire.Side.initiator.rawValue].segments.removeAll()
        wire.pipes[Wire.Side.initiator.rawValue].lastArrival = now
    }

    /// Breaks the connection. Data in flight may be cut off, even within a message, and each side
    /// is notified after a random delay.
    func breakOff(_ wire: Wire, within limit: Int64) {
        for side in [Wire.Side.initiator, .acceptor] where !wire[side].isGone {
            cutShort(wire, toward: side, within: limit)
        }
    }

    /// Ends the connection because one side has crashed.
    func abandon(_ wire: Wire, by side: Wire.Side) {
        wire[side].isGone = true
        guard wire.state == .open, !wire[side.other].isGone else { return }
        // Sometimes no reset arrives, so the peer notices the crash only much later.
        let limit = oneIn(4) ? 20 * knobs.tick : knobs.tick
        cutShort(wire, toward: side.other, within: limit)
    }

    private func cutShort(_ wire: Wire, toward side: Wire.Side, within limit: Int64) {
        dropBacklog(of: wire, from: side.other)
        var segments = wire.pipes[side.rawValue].segments
        segments.removeLast(segments.count - random.below(segments.count + 1))
        if case .bytes(var bytes)? = segments.last?.segment, oneIn(2) {
            let at = segments.removeLast().at
            if let piece = bytes.readSlice(length: random.below(bytes.readableBytes + 1)) {
                segments.append((at: at, segment: .bytes(piece)))
            }
        }
        wire.pipes[side.rawValue].segments = segments
        put(.end, toward: side, of: wire, at: now + upTo(limit))
    }
}
