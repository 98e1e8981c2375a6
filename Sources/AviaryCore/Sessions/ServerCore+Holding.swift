import AviaryWire
import NIOCore
import Zab

/// Finishes the requests of held connections under the next leader.
extension ServerCore {
    /// Call when this member stops serving.
    mutating func beginHolding() {
        if isStorageStalled || peer.lastStepDownReason == .diskStalled {
            return abandonClients(.diskFailed)
        }
        // A standalone server stops serving only for a restore.
        guard let service = peer.lastService else {
            return abandonClients(isMember ? .unsupported : .snapshot)
        }
        // Through the lost master, the unanswered reclaim could reach the leader after the next one.
        if peer.hasObserverMaster, holder.stage == .reclaiming {
            for held in holder.all(in: connections) {
                connections.close(held.connection.slot, .roleChanged(.masterLost), &context)
            }
        }
        pipeline.inFlight.abandonCallers()
        holder.begin(after: service, peer, sessions, database.tree, &connections, &context)
        peer.holdClients(until: holder.joinDeadline)
    }

    /// When a hold must next be reviewed. A failed synchronization can leave a deadline in the past,
    /// which `CoreTimer` would mistake for a process pause.
    @inline(__always) var holdDeadline: Int64 {
        holder.isEmpty
            ? .max
            : max(holder.deadline(hasFoundLeader: peer.hasFoundLeader), now.monotonicMilliseconds)
    }

    /// Call when this member serves again.
    mutating func reclaimHeld() {
        if holder.all(in: connections).isEmpty, holder.closing.isEmpty { return holder.end() }
        guard peer.lossEpoch <= holder.epoch else { return abandonClients(.sessionGone) }
        guard servesClients else { return abandonClients(.notServing) }
        guard peer.hasAllMoves(since: holder.epoch) else { return abandonClients(.unsupported) }
        holder.beginReclaiming()
        if isLeading { return holder.settle() }
        // Whatever an earlier link has brought the leader is applied before the sync is answered.
        for message in holder.reclaims(database.tree, connections) {
            drive(.forward(message))
        }
        forwarded.syncs.append(.holder)
        send(ForwardedRequest(syncing: .none))
    }

    /// Finds the held request of a transaction that is about to be applied. A session's transactions
    /// are in the order of its requests, so any other than the oldest is not this connection's.
    mutating func claimHeld(_ header: TxnHeader) -> (InFlight.Caller, [Int: OpCode]?)? {
        while let slot = holder.slot(of: header.session, in: connections) {
            switch connections[slot].oldestSubmitted(at: now) {
            // A later write in the history proves what the sync was to prove.
            case let sync? where sync.caller.request == .sync:
                completeSync(of: sync.syncPath, for: sync.caller)
            case let write? where write.caller.xid == header.cxid:
                return (write.caller, write.codes)
            default: connections.close(slot, .roleChanged(.sessionGone), &context)
            }
        }
        return nil
    }

    /// Lets the held connections go on. Like `takeWaitingRequests`, this must not be called while the
    /// peer's effects are being executed.
    mutating func resumeHeld() {
        let hasExtensions = leaderID.map(extensionSupport.supporters.contains) == true
        // A leader that runs out of zxids steps down, which unsettles the rest.
        for held in holder.all(in: connections) where holder.stage == .settled {
            let slot = held.connection.slot
            if connections[slot].hasClosedSession {
                _ = connections.release(slot)
                connections.close(slot, .sessionOver, &context)
            } else if connections[slot].dialect.hasExtensions, !hasExtensions {
                connections.close(slot, .roleChanged(.extensions), &context)
            } else if held.isLocal || tree.sessions[held.session] != nil {
                resume(slot)
            } else {
                connections.close(slot, .roleChanged(.sessionGone), &context)
            }
        }
        for session in holder.closing.sorted() where holder.stage == .settled {
            resubmitClose(of: session)
        }
        if holder.stage == .settled { holder.end() }
    }

    private mutating func resubmitClose(of id: SessionID) {
        let xid = TxnHeader.resubmittedCloseCxid
        if isLearner {
            forward(ForwardedRequest(own: .closeSession, session: id, cxid: xid), for: nil)
        } else if let session = sessions[id], !session.isClosing, session.movedAt == .zero {
            proposeClose(of: id, xid: xid, for: nil)
        }
    }

    /// Runs a connection's unanswered requests again. None of them can still commit.
    private mutating func resume(_ slot: UInt32) {
        for (request, frame) in connections.release(slot) where connections[slot].phase != .closing
        {
            if holder.stage != .settled {
                connections.close(slot, .roleChanged(.noLeader), &context)
            } else if let frame {
                context.statistics.requestsResubmitted += 1
                withOutbox(of: slot) { core, reply in
                    var reader = JuteReader(frame.readableBytesSpan)
                    guard let header = try? RequestHeader(from: &reader) else { return }
                    core.write(header, reader, on: slot, reply: &reply)
                }
            } else {
                connections.wait(request, on: slot)
            }
        }
        // The first of them need not wait if a sync was answered at once.
        answerWaiting(on: slot)
        connections.listAgain(slot, &context)
    }
}
