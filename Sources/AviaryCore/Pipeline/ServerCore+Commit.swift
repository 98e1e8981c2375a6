import AviaryWire
import DequeModule
import NIOCore
import Zab

extension ServerCore {
    /// Applies committed transactions in order, and replies to their requesters.
    mutating func commit(upTo zxid: Zxid) {
        let round = peer.confirmedRound
        while let next = pipeline.popDecided(committed: zxid, confirmedRound: round) {
            let (decided, caller) = (next.zxid, next.caller)
            switch (consume next).work {
            case .transaction(let bytes, let requestedCodes):
                do throws(WireError) {
                    try apply(bytes.readableBytesSpan, requestedCodes, for: caller)
                } catch {
                    // No later transaction may be applied without this one.
                    context.effects.notices.append(.unreadableTransaction(decided, error))
                    return
                }
            case .sync(let path, _): completeSync(of: path, for: caller)
            case .revalidation(let session, let isValid, let link, _):
                answerRevalidation(
                    of: session, isValid: isValid, for: caller.connection, over: link)
            }
        }
        updateCeiling()
        connections.openWindow(&context)
    }

    private mutating func apply(
        _ bytes: RawSpan, _ requestedCodes: [Int: OpCode]?, for asked: InFlight.Caller
    )
        throws(WireError)
    {
        var reader = JuteReader(bytes)
        let header = try TxnHeader(from: &reader)
        var record = CommittedRecord(reader, requestedCodes)
        var caller = asked
        if !holder.isEmpty, let held = claimHeld(header) { (caller, record.requestedCodes) = held }
        if header.isMove(body: reader) {
            holder.closing.remove(header.session)
            if !isLeading {
                sessions.applyMove(
                    of: header.session, resumedBy: forwarded.owners[header.session], &connections,
                    &context)
            }
        }
        let isObserved = database.observedChanges?.take() ?? false
        database.events.areWanted = !database.watches.isEmpty || isObserved
        if settings.audits { try audit(bytes) }
        let (result, digest) = try pipeline.apply(
            header, &record, to: &database.tree, firing: &database.events)
        if isInStep {
            context.statistics.count(
                header, proposedAt: asked.arrivedAt, isMember: isMember, isLeading: isLeading,
                at: now)
        }
        if !database.checkDigest(digest, at: header.zxid, &context) { drive(.digestMismatch) }
        if forwarded.count > 0, let write = forwarded.claim(header) {
            caller = InFlight.Caller(asked, write)
            record.requestedCodes = write.requestedCodes
        }
        if database.events.areWanted {
            database.notifyOfEvents(
                of: header, by: caller.connection, isObserved: isObserved, &connections, &context)
        }
        answer(caller, header, result, of: record)
    }
}
