import AviaryWire
import DequeModule
import NIOCore
import Zab

extension ServerCore {
    /// Applies committed transactions in order, and replies to their requesters.
    mutating func commit(upTo zxid: Zxid) {
        while let run = pipeline.inFlight.popRun(committed: zxid) {
            // No later transaction may be applied without an earlier one.
            guard apply(run) else { return }
        }
        if tree.hasNewSettings { applySettings() }

        let round = peer.confirmedRound
        while let barrier = pipeline.inFlight.popBarrier(if: {
            $0.isDecided(committed: zxid, confirmedRound: round)
        }) {
            answer(barrier)
        }

        updateCeiling()
        connections.openWindow(&context)
    }

    /// - Returns: false if a transaction is unreadable. The driver then stops the server.
    private mutating func apply(_ run: InFlight.Run) -> Bool {
        // A leader has just looked up the same nodes to prepare the transactions.
        if !isLeading, tree.nodeCount >= LookupBatch.minimumNodes {
            tree.prefetch(transactions: run.proposals)
        }

        var isReadable = true
        run.proposals.forEachEntry { zxid, entry in
            guard isReadable else { return }

            // A sync's reply comes after those to earlier writes, and before those to later ones.
            while let barrier = pipeline.inFlight.popBarrier(if: { $0.zxid < zxid }) {
                answer(barrier)
            }

            do throws(WireError) {
                try apply(entry, proposedAt: run.since)
            } catch {
                context.effects.notices.append(.unreadableTransaction(zxid, error))
                isReadable = false
            }
        }
        return isReadable
    }

    private mutating func answer(_ barrier: InFlight.Barrier) {
        switch barrier.work {
        case .sync(let path): completeSync(of: path, for: barrier.caller)
        case .revalidation(let session, let isValid, let link):
            answerRevalidation(
                of: session, isValid: isValid, for: barrier.caller.connection, over: link)
        }
    }

    private mutating func apply(_ bytes: RawSpan, proposedAt: Int64) throws(WireError) {
        var reader = JuteReader(bytes)
        let header = try TxnHeader(from: &reader)

        // A client of this server may be waiting for it: as a write that this leader has proposed, or
        // on a connection that was held through an election.
        var record = CommittedRecord(reader, nil)
        var caller = InFlight.Caller(
            request: header.type, xid: header.cxid, connection: nil, arrivedAt: proposedAt)
        if let write = pipeline.inFlight.popWrite(of: header.zxid) {
            caller = write.caller
            record.requestedCodes = write.requestedCodes
        }
        if !holder.isEmpty, let held = claimHeld(header) { (caller, record.requestedCodes) = held }

        // A session that has moved loses its connection here. The leader did that when it proposed.
        if header.isMove(body: reader) {
            holder.closing.remove(header.session)
            if !isLeading {
                sessions.applyMove(
                    of: header.session, resumedBy: forwarded.owners[header.session], &connections,
                    &context)
            }
        }

        // The audit lines need the tree as it was before. Events are collected only if someone listens.
        let isObserved = database.observedChanges?.take() ?? false
        database.events.areWanted = !database.watches.isEmpty || isObserved
        if settings.audits { try audit(bytes) }
        let (result, digest) = try pipeline.apply(
            header, &record, to: &database.tree, firing: &database.events)

        if isInStep {
            context.statistics.count(
                header, proposedAt: proposedAt, isMember: isMember, isLeading: isLeading, at: now)
        }
        if !database.checkDigest(digest, at: header.zxid, &context) { drive(.digestMismatch) }

        // The leader answers a forwarded write only by committing it.
        if forwarded.count > 0, let write = forwarded.claim(header) {
            caller = InFlight.Caller(write)
            record.requestedCodes = write.requestedCodes
        }

        // A client gets the events of its own write before the reply.
        if database.events.areWanted {
            database.notifyOfEvents(
                of: header, by: caller.connection, isObserved: isObserved, &connections, &context)
        }
        if caller.connection != nil { answer(caller, header, result, of: record) }
        if header.type == .closeSession { sessionEnded(header.session) }
    }
}
