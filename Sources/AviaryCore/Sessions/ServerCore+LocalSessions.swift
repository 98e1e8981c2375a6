import AviaryWire
import NIOCore

/// Local sessions are known only to their own server: they are created and closed without a
/// transaction, and cannot move. In read-only mode all sessions are local.
///
/// Source: UpgradeableSessionTracker, LearnerSessionTracker and QuorumZooKeeperServer, ZooKeeper 3.9.5.
extension ServerCore {
    var makesLocalSessions: Bool { settings.localSessions || isReadOnly }

    mutating func createLocalSession(_ id: SessionID, on slot: UInt32, reply: inout ByteBuffer) {
        sessions.add(
            id, timeoutMilliseconds: connections[slot].timeoutMilliseconds,
            owner: .connection(connections[slot].id), isLocal: true, at: now)
        sessionCreated(on: slot, reply: &reply)
    }

    /// Handles a write from a local session.
    ///
    /// - Returns: true if the write must still be proposed; false if it was handled here.
    mutating func localWrite(
        _ header: RequestHeader, _ code: OpCode, _ reader: JuteReader, on slot: UInt32,
        reply: inout ByteBuffer
    ) -> Bool {
        if code == .closeSession {
            let frame = reader.span(0..<reader.position + reader.remaining)
            closeLocalSession(header, frame, on: slot, reply: &reply)
            return false
        }
        if isReadOnly {
            refuse(header.xid, .notReadOnly, on: slot, reply: &reply)
            return false
        }
        return upgradeIfNeeded(
            connections[slot].session, for: header, code, reader, on: slot, reply: &reply)
    }

    /// Closes the session in request order, after the replies to earlier requests.
    private mutating func closeLocalSession(
        _ header: RequestHeader, _ frame: RawSpan, on slot: UInt32, reply: inout ByteBuffer
    ) {
        connections[slot].phase = .ending
        if connections[slot].waiting.isEmpty {
            localSessionClosed(header.xid, on: slot, reply: &reply)
        } else {
            throttle.wait(
                .frame([UInt8](copying: frame), cost: frame.byteCount), on: &connections[slot])
        }
    }

    mutating func localSessionClosed(_ xid: Int32, on slot: UInt32, reply: inout ByteBuffer) {
        writeReply(xid, tree.lastProcessedZxid, to: &reply, slot)
        sessionEnded(connections[slot].session)
    }

    /// Upgrades a local session to a global one, if the request needs that.
    ///
    /// - Returns: false if upgrading is disabled and the request was rejected.
    private mutating func upgradeIfNeeded(
        _ id: SessionID, for header: RequestHeader, _ code: OpCode, _ reader: JuteReader,
        on slot: UInt32, reply: inout ByteBuffer
    ) -> Bool {
        guard sessions[id]?.isLocal == true, Self.makesEphemeral(code, reader) else { return true }
        guard settings.localSessionsUpgrading else {
            refuse(header.xid, .ephemeralOnLocalSession, on: slot, reply: &reply)
            return false
        }
        sessions.upgrade(id)
        submitSession(id, timeoutMilliseconds: connections[slot].timeoutMilliseconds, for: nil)
        return true
    }

    private static func makesEphemeral(_ code: OpCode, _ source: JuteReader) -> Bool {
        var reader = source
        switch code {
        case .create, .create2:
            return (try? CreateRequest(from: &reader))?.isEphemeral ?? false
        case .multi:
            let operations = (try? MultiRequest(from: &reader))?.operations ?? []
            return operations.contains { operation in
                guard case .create(let code, let create) = operation else { return false }
                return (code == .create || code == .create2) && create.isEphemeral
            }
        case .notification, .delete, .exists, .getData, .setData, .getACL, .setACL, .getChildren,
            .sync, .ping, .getChildren2, .check, .reconfig, .checkWatches, .removeWatches,
            .createContainer, .deleteContainer, .createTTL, .multiRead, .auth, .setWatches, .sasl,
            .getEphemerals, .getAllChildrenNumber, .setWatches2, .addWatch, .whoAmI, .createSession,
            .closeSession, .error:
            return false
        }
    }
}

extension CreateRequest {
    fileprivate var isEphemeral: Bool { CreateMode(rawValue: flags)?.isEphemeral ?? false }
}
