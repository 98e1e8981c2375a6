import AviaryWire
import NIOCore

/// Sends the events of a committed transaction to the connections that watch them.
extension ServerCore {
    mutating func notifyOfEvents(_ zxid: Zxid, isObserved: Bool) {
        var fired = WatchEvents()
        swap(&fired, &events)
        var batch = ByteBuffer()
        for event in fired.list {
            notify(event.type, fired.path(of: event), event.acl, zxid, batch: &batch)
            if isObserved {
                let path = Path(repairing: fired.path(of: event))
                let audience = tree.audience(of: path, acl: event.acl)
                effects.notices.append(
                    .treeChanged(event.type, ByteString(path.bytes), zxid, audience))
            }
        }
        deliver(&batch)
        batchSlots.removeAllForReuse()
        if isObserved { observedChanges?.noteReported(fired.list.count) }
        fired.removeAll()
        swap(&fired, &events)
    }

    /// Sends an event to each connection that watches and may read the node.
    ///
    /// - Parameter batch: consecutive events with the same recipients, who share one copy.
    private mutating func notify(
        _ type: WatchEventType, _ path: RawSpan, _ acl: [ACL], _ zxid: Zxid,
        batch: inout ByteBuffer
    ) {
        watches.fire(type, at: path, into: &firedSlots)
        if firedSlots.isEmpty { return }
        statistics.countWatches(firedSlots.count, of: type)
        let isOpen = acl == ACL.openToAll
        var slots = exchange(&firedSlots, with: [])
        slots.removeAll {
            !connections[$0].exists || connections[$0].phase == .closing
                || !isOpen && !preparer.access.permits(acl, .read, connections[$0].identities)
        }
        if slots != batchSlots {
            deliver(&batch)
            swap(&slots, &batchSlots)
        }
        slots.removeAllForReuse()
        firedSlots = slots
        let start = batch.writerIndex
        Self.writeNotification(type, path, zxid, to: &batch)
        for slot in batchSlots { connections[slot].statistics.sent += 1 }
        statistics.packetsSent += batchSlots.count
        statistics.watchBytes += batchSlots.count * (batch.writerIndex - start)
        if batch.readableBytes >= settings.outboxPieceBytes { deliver(&batch) }
    }

    private mutating func deliver(_ batch: inout ByteBuffer) {
        if batch.readableBytes == 0 { return }
        let frames = exchange(&batch, with: ByteBuffer())
        let share = frames.readableBytes >= settings.outboxPieceBytes ? buffers.newShare() : nil
        for slot in batchSlots where connections[slot].phase != .closing {
            if let share {
                queueOutbox(of: slot)
                connections[slot].buffers.append(frames, share: share, &buffers, at: now)
            } else if connections[slot].outbox.readableBytes == 0 {
                connections[slot].outbox = frames
            } else {
                connections[slot].outbox.writeImmutableBuffer(frames)
                accountForOutbox(of: slot)
            }
            list(slot)
        }
        if share != nil { enforceCeiling() }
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
