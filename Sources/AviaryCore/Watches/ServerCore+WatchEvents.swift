import AviaryWire
import NIOCore

/// Sends the events of a committed transaction to the connections that watch them.
extension ServerCore {
    mutating func notifyOfEvents(_ zxid: Zxid, isObserved: Bool) {
        var fired = WatchEvents()
        swap(&fired, &events)
        for event in fired.list {
            notify(event.type, fired.path(of: event), event.acl, zxid)
            if isObserved {
                let path = Path(repairing: fired.path(of: event))
                let audience = tree.audience(of: path, acl: event.acl)
                effects.notices.append(
                    .treeChanged(event.type, ByteString(path.bytes), zxid, audience))
            }
        }
        if isObserved { observedChanges?.told(fired.list.count) }
        fired.removeAll()
        swap(&fired, &events)
    }

    /// Puts an event into the outbox of each connection that watches and may read the node.
    private mutating func notify(
        _ type: WatchEventType, _ path: RawSpan, _ acl: [ACL], _ zxid: Zxid
    ) {
        watches.fire(type, at: path, into: &firedSlots)
        if firedSlots.isEmpty { return }
        statistics.countWatches(firedSlots.count, of: type)
        var frame = ByteBuffer()
        Self.writeNotification(type, path, zxid, to: &frame)
        let isOpen = acl == ACL.openToAll
        for slot in firedSlots where connections[slot].exists && connections[slot].phase != .closing
        {
            guard isOpen || preparer.access.permits(acl, .read, connections[slot].identities) else {
                continue
            }
            if frame.readableBytes >= settings.outboxPieceBytes { queueOutbox(of: slot) }
            if connections[slot].outbox.readableBytes == 0 {
                // Watchers with an empty outbox share one frame.
                connections[slot].outbox = frame
            } else {
                connections[slot].outbox.writeImmutableBuffer(frame)
            }
            connections[slot].statistics.sent += 1
            statistics.packetsSent += 1
            statistics.watchBytes += frame.readableBytes
            accountForOutbox(of: slot)
            list(slot)
        }
        firedSlots.removeAllForReuse()
    }

    static func writeNotification(
        _ type: WatchEventType, _ path: RawSpan, _ zxid: Zxid, to buffer: inout ByteBuffer
    ) {
        let syncConnected: Int32 = 3
        let start = buffer.beginReply(ReplyHeader(xid: SpecialXid.notification, zxid: zxid))
        buffer.writeInteger(type.rawValue)
        buffer.writeInteger(syncConnected)
        buffer.writeJute(path)
        buffer.endFrame(start)
    }
}
