import AviaryWire
import NIOCore

/// Local sessions are known only to their own server: they are created and closed without a
/// transaction, and cannot move. In read-only mode all sessions are local.
///
/// Source: UpgradeableSessionTracker, LearnerSessionTracker and QuorumZooKeeperServer, ZooKeeper 3.9.5.
extension ServerCore {
    var makesLocalSessions: Bool { settings.localSessions || isReadOnly }

    /// Handles a write from a local session.
    ///
    /// - Returns: true if the write must still be proposed; false if it was handled here.
    mutating func localWrite(
        _ header: RequestHeader, _ code: OpCode, _ reader: JuteReader, on slot: UInt32,
        reply: inout ByteBuffer
    ) -> Bool {
        let upgrades = settings.localSessionsUpgrading
        switch LocalWrite(code, reader, isReadOnly: isReadOnly, mayUpgrade: upgrades) {
        case .close:
            // The session ends in request order, after the replies to earlier requests.
            connections[slot].phase = .ending
            if connections[slot].flow.waiting.isEmpty {
                context.statistics.operations.add(.closeSession)
                connections[slot].writeReply(
                    header.xid, tree.lastProcessedZxid, to: &reply, &context)
                sessionEnded(connections[slot].session)
            } else {
                database.park(
                    reader.span(0..<reader.position + reader.remaining), code, on: slot,
                    &connections, &context)
            }
            return false
        case .refuse(let error):
            refuse(header.xid, error, on: slot, reply: &reply)
            return false
        case .upgrade:
            let id = connections[slot].session
            sessions.upgrade(id)
            submitSession(id, timeoutMilliseconds: connections[slot].timeoutMilliseconds, for: nil)
            // A leader steps down when it runs out of zxids.
            if !isInStep { connections.close(slot, .roleChanged(.localSession), &context) }
            return isInStep
        case .propose: return true
        }
    }

    /// Ends a local session if its closeSession was among the parked requests just answered.
    mutating func finishLocalClose(on slot: UInt32) {
        if connections[slot].end == .sessionOver { sessionEnded(connections[slot].session) }
    }
}
