import AviaryCore
import AviaryStorage
import AviaryWire
import DequeModule
import NIOCore
import Zab

/// Injected bugs.
extension Simulator {
    func acknowledgeEarly(_ server: LiveServer) {
        switch sabotage {
        case .acknowledgesEarly: break
        case .acknowledgesHistoryEarly where server.core.role == .looking: break
        default: return
        }
        for order in server.orders {
            guard case .append(let run) = order, run.last > server.acknowledged else { continue }
            server.acknowledged = run.last
            report(.persisted(run.last), to: server)
        }
    }

    /// Injects `commitsOutOfOrder`: holds a proposal back until the next proposal arrives, and
    /// swaps their contents.
    func sabotaged(_ message: LeaderMessage, on wire: Wire) -> [LeaderMessage] {
        guard sabotage == .commitsOutOfOrder else { return [message] }
        let held = wire.held
        wire.held = nil
        guard let held else {
            guard case .proposals = message else { return [message] }
            wire.held = message
            return []
        }
        guard case .proposals(var earlier) = held, let first = earlier.next(),
            case .proposals(var later) = message, let second = later.next()
        else { return [held, message] }
        return [
            .proposals(ProposalRun(Proposal(zxid: first.zxid, bytes: second.bytes))),
            .proposals(ProposalRun(Proposal(zxid: second.zxid, bytes: first.bytes))),
        ]
    }

    /// Handles a failed write. With `ignoresWriteErrors`, it reports the entries as durable anyway.
    ///
    /// - Returns: always false, so the write is retried.
    func passesOver(_ server: LiveServer) -> Bool {
        guard sabotage == .ignoresWriteErrors, let zxid = server.executor.unsynced?.last else {
            return false
        }
        if zxid > server.acknowledged {
            server.acknowledged = zxid
            report(.persisted(zxid), to: server)
        }
        return false
    }
}

/// Injected bugs in a leader's proposals and messages.
extension Simulator {
    /// The cxid that marks an injected `check` request. No client's cxid gets this high.
    static let foreignCheckXid = Int32.max

    /// The recovered state, with any injected bug applied.
    func withInjectedBug(_ recovered: QuorumPeer.Recovered) -> QuorumPeer.Recovered {
        var recovered = recovered
        if recovered.condition == .suspect, sabotage == .ignoresGaps {
            recovered.condition = .complete
        }
        // Without its history id and nonce, a restored history looks like an empty one.
        if sabotage == .backsAnyCandidate, recovered.history?.epoch == 0,
            recovered.lastZxid.beginsEpoch
        {
            var lineage = Lineage()
            lineage.append(Lineage.Epoch(number: recovered.currentEpoch, nonce: 0, base: .zero))
            recovered.summary?.lineage = lineage
            recovered.history = nil
        }
        return recovered
    }

    /// The run of one that a leader with the injected bug logs and proposes instead.
    func withInjectedBug(_ run: ProposalRun, by server: LiveServer) -> ProposalRun {
        guard sabotage != nil, let proposal = Array(run).first else { return run }
        var reader = JuteReader(proposal.bytes.readableBytesSpan)
        guard let right = try? LogEntry(from: &reader), let wrong = withInjectedBug(right) else {
            return run
        }
        let bytes = wrong.encoded
        server.corruptedProposals[proposal.zxid] = bytes
        return ProposalRun(Proposal(zxid: wrong.header.zxid, bytes: bytes))
    }

    private func withInjectedBug(_ entry: LogEntry) -> LogEntry? {
        var entry = entry
        switch sabotage {
        case .proposesForeignRequests:
            guard case .error = entry.txn, entry.header.cxid == Self.foreignCheckXid else {
                return nil
            }
            entry.header.type = .check
            entry.txn = .check(path: .root, version: 1)
        case .forgetsMoves where entry.header.cxid == TxnHeader.moveCxid:
            entry.header.session = .none
        case .listsAllEphemerals:
            guard let end = unreadableEnd(entry) else { return nil }
            entry = end
        case .overflowsEpochs:
            let zxid = entry.header.zxid
            guard zxid.counter >= knobs.endOfEpoch else { return nil }
            let next = Zxid(epoch: Int64(zxid.epoch) + 1)
            entry.header.zxid = Zxid(next.rawValue + Int64(zxid.counter - knobs.endOfEpoch))
        default: return nil
        }
        return entry
    }

    /// The closeSession transaction with its full list of ephemerals, if that list was omitted
    /// because no server could read it.
    func unreadableEnd(_ entry: LogEntry) -> LogEntry? {
        guard entry.txn == .closeSession(ephemerals: []) else { return nil }
        var whole = entry
        whole.txn = .closeSession(
            ephemerals: checker.history.model.ephemerals(of: entry.header.session))
        var bytes = ByteBuffer()
        whole.write(to: &bytes)
        return bytes.readableBytes > knobs.maximumTransactionBytes ? whole : nil
    }

    /// The messages that are sent to a learner instead, with any injected bug applied.
    func withInjectedBug(
        _ message: LeaderMessage, to wire: Wire, by server: LiveServer
    ) -> [LeaderMessage] {
        func corrupted(_ run: ProposalRun) -> ProposalRun {
            guard let bytes = server.corruptedProposals[run.first] else { return run }
            return ProposalRun(Proposal(zxid: run.first, bytes: bytes))
        }
        switch (sabotage, message) {
        case (nil, _): return [message]
        case (.skipsHistory, _): return withoutOne(message, on: wire)
        case (_, .proposals(let run)): return [.proposals(corrupted(run))]
        case (_, .informs(let run)): return [.informs(corrupted(run))]
        default: return [message]
        }
    }

    /// Omits the last transaction of an epoch from a history that continues in a later epoch. A
    /// learner would detect and refuse any other gap.
    private func withoutOne(_ message: LeaderMessage, on wire: Wire) -> [LeaderMessage] {
        switch message {
        case .diff, .trunc:
            wire.lastOfHistory = []
            return [message]
        case .proposals(let run):
            guard let last = wire.lastOfHistory else { return [message] }
            if let before = last.first?.run?.last, before.epoch < run.first.epoch {
                note("\(before) is left out")
                wire.lastOfHistory = nil
                return [message]
            }
            wire.lastOfHistory = [message]
            return last
        case .commit where wire.lastOfHistory?.isEmpty == false:
            wire.lastOfHistory?.append(message)
            return []
        default:
            let last = wire.lastOfHistory ?? []
            wire.lastOfHistory = nil
            return last + [message]
        }
    }

    /// Injects `refusesEarly` when a client tries to resume a session that the leader has proposed
    /// to expire.
    ///
    /// - Returns: whether the leader has refused the session before the expiry was committed.
    func refusesEarly(_ wire: Wire, _ server: LiveServer) -> Bool {
        guard sabotage == .refusesEarly, let client = wire.client as? SimulatedClient,
            server.core.role == .leading, client.wire === wire,
            client.phase == .greeting, server.expired.contains(client.session)
        else { return false }
        var frame = ByteBuffer()
        let start = frame.beginFrame()
        ConnectResponse.refused(readOnly: nil).write(to: &frame)
        frame.endFrame(start)
        send(frame, from: .acceptor, on: wire)
        clientLost(wire, server)
        close(wire, by: .acceptor)
        return true
    }
}

/// Copies of files that are about to be deleted, so that they can be put back.
struct FileCopies {
    private var copies: [(name: String, bytes: [UInt8])] = []

    init(_ disk: SimulatedDisk, _ prefix: String, where isKept: (Zxid) -> Bool) {
        let files = SimulatedFiles(disk: disk)
        guard let entries = try? files.list() else { return }
        for entry in entries {
            guard entry.name.hasPrefix(prefix),
                let number = Int64(entry.name.dropFirst(prefix.count), radix: 16),
                isKept(Zxid(number)),
                let bytes = try? files.read(entry.name, at: 0, count: entry.size)
            else { continue }
            copies.append((entry.name, bytes))
        }
    }

    func putBack(_ disk: SimulatedDisk) {
        var files = SimulatedFiles(disk: disk)
        for copy in copies {
            do throws(StorageError) {
                try files.create(copy.name)
                try files.write(copy.bytes.raw, to: copy.name, at: 0)
                try files.sync(copy.name)
                try files.syncDirectory()
            } catch {
                // The power failed, so the bug is not injected this time.
                return
            }
        }
    }
}
