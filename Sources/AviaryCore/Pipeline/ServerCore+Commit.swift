import AviaryWire
import DequeModule
import NIOCore
import Zab

extension ServerCore {
    /// Applies committed transactions in order, and replies to their requesters.
    mutating func commit(upTo zxid: Zxid) {
        let round = peer.confirmedRound
        while let next = inFlight.popFirst(if: {
            $0.isDecided(committed: zxid, confirmedRound: round)
        }) {
            let (decided, caller) = (next.zxid, next.caller)
            switch (consume next).work {
            case .transaction(let bytes, let requestedCodes):
                do throws(WireError) {
                    try apply(bytes.readableBytesSpan, requestedCodes, for: caller)
                } catch {
                    // No later transaction may be applied without this one.
                    effects.notices.append(.unreadableTransaction(decided, error))
                    return
                }
            case .sync(let path, _): completeSync(of: path, for: caller)
            case .revalidation(let session, let isValid, let link):
                answerRevalidation(
                    of: session, isValid: isValid, for: caller.connection, over: link)
            }
        }
        releaseHeld()
    }

    private mutating func apply(
        _ bytes: RawSpan, _ requestedCodes: [Int: OpCode]?, for asked: InFlight.Caller
    )
        throws(WireError)
    {
        var reader = JuteReader(bytes)
        let header = try TxnHeader(from: &reader)
        var record = CommittedRecord(reader, requestedCodes)
        let isObserved = observedChanges?.take() ?? false
        events.areWanted = !watches.isEmpty || isObserved
        var result = OperationResult.done
        let digest: TxnDigest?
        if settings.audits { try audit(bytes) }
        if header.type == .closeSession {
            // A closeSession may have no record after its header, so use the general decoder.
            let entry = try LogEntry(header, restFrom: &reader)
            tree.apply(header, entry.txn, firing: &events)
            digest = entry.digest
        } else if header.type == .multi {
            let parts = try TxnParts(from: &reader)
            record.multi = (
                parts, try tree.apply(header, parts, reader, &preparer.prepared, firing: &events)
            )
            digest = try LogEntry.readDigest(from: &reader)
        } else {
            result = try tree.apply(header, from: &reader, &preparer.prepared, firing: &events)
            digest = try LogEntry.readDigest(from: &reader)
        }
        if isInStep { measure(header, proposedAt: asked.arrivedAt) }
        applied(header.zxid, digest)
        if events.areWanted {
            notifyOfEvents(header.zxid, isObserved: isObserved)
        }
        var caller = asked
        if forwarded.count > 0, let write = forwarded.claim(header) {
            caller = InFlight.Caller(asked, write)
            record.requestedCodes = write.requestedCodes
        }
        answer(caller, header, result, of: record)
    }

    /// Called after a transaction is applied. Checks its digest against the tree's.
    ///
    /// Source: DataTree.compareDigest and logZxidDigest, ZooKeeper 3.9.5.
    private mutating func applied(_ zxid: Zxid, _ digest: TxnDigest?) {
        preparer.outstanding.forget(upTo: zxid)
        if let digest, digest.treeDigest != tree.digest, zxid > foreignUntil {
            statistics.digestMismatches += 1
            if mismatchNotices.admits(at: now.monotonicMilliseconds) {
                effects.notices.append(.digestMismatch(zxid))
            }
            drive(.digestMismatch)
        }
        guard zxid.rawValue % Self.digestInterval == 0 else { return }
        if recentDigests.count >= Self.digestsKept { recentDigests.removeFirst() }
        recentDigests.append((zxid, tree.digest))
    }

    private mutating func measure(_ header: TxnHeader, proposedAt: Int64) {
        statistics.quorum.propagation.add(ageOf: header, at: now)
        guard isMember else { return }
        if isLeading {
            statistics.commits += 1
            statistics.quorum.quorumAcknowledgement.add(now.monotonicMilliseconds - proposedAt)
        } else {
            statistics.quorum.commitsReceived += 1
            statistics.quorum.commit.add(ageOf: header, at: now)
        }
    }

    private static let digestInterval: Int64 = 128
    private static let digestsKept = 1024
}
