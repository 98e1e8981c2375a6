import AviaryWire
import NIOCore

/// Sends the events of a committed transaction to the connections that watch them.
extension Database {
    mutating func notifyOfEvents(
        of header: TxnHeader, by writer: ConnectionID?, isObserved: Bool,
        _ connections: inout ConnectionTable,
        _ context: inout StepContext
    ) {
        let sentBefore = context.statistics.packetsSent
        var fired = WatchEvents()
        swap(&fired, &events)
        var batch = ByteBuffer()
        for event in fired.list {
            notify(
                event.type, fired.path(of: event), event.acl, header, batch: &batch, &connections,
                &context)
            if isObserved {
                let path = Path(repairing: fired.path(of: event))
                let audience = tree.audience(of: path, acl: event.acl)
                context.effects.notices.append(
                    .treeChanged(event.type, ByteString(path.bytes), header.zxid, audience))
            }
        }
        deliver(&batch, &connections, &context)
        batchSlots.removeAllForReuse()
        connections.count(firedEvents: context.statistics.packetsSent - sentBefore, by: writer)
        if isObserved { observedChanges?.noteReported(fired.list.count) }
        fired.removeAll()
        swap(&fired, &events)
    }

    /// Sends an event to each connection that watches and may read the node.
    ///
    /// - Parameter batch: consecutive events with the same recipients, who share one copy.
    private mutating func notify(
        _ type: WatchEventType, _ path: RawSpan, _ acl: ExaminedACL, _ header: TxnHeader,
        batch: inout ByteBuffer, _ connections: inout ConnectionTable, _ context: inout StepContext
    ) {
        watches.fire(type, at: path, into: &firedSlots)
        if firedSlots.isEmpty { return }
        context.statistics.countWatches(firedSlots.count, of: type)
        let isOpen = acl.worldPermissions.contains(.read)
        var slots = exchange(&firedSlots, with: [])
        slots.removeAll {
            !connections[$0].exists || connections[$0].phase == .closing
                || !isOpen && !access.permits(acl, .read, connections[$0].identities)
        }
        if slots != batchSlots {
            deliver(&batch, &connections, &context)
            swap(&slots, &batchSlots)
        }
        slots.removeAllForReuse()
        firedSlots = slots
        let start = batch.writerIndex
        Self.writeNotification(type, path, header.zxid, to: &batch)
        for slot in batchSlots { connections[slot].statistics.sent += 1 }
        context.statistics.packetsSent += batchSlots.count
        let byteCount = batchSlots.count * (batch.writerIndex - start)
        context.statistics.watchBytes += byteCount
        context.load.add(
            events: batchSlots.count, byteCount: byteCount, at: path, firedBy: header.session)
        if batch.readableBytes >= context.settings.outboxPieceBytes {
            deliver(&batch, &connections, &context)
        }
    }

    private mutating func deliver(
        _ batch: inout ByteBuffer, _ connections: inout ConnectionTable,
        _ context: inout StepContext
    ) {
        if batch.readableBytes == 0 { return }
        let frames = exchange(&batch, with: ByteBuffer())
        let share =
            frames.readableBytes >= context.settings.outboxPieceBytes
            ? connections.buffers.newShare() : nil
        for slot in batchSlots where connections[slot].phase != .closing {
            if let share {
                connections.queueOutbox(of: slot, &context)
                connections.slots[Int(slot)].flow.buffers.append(
                    frames, share: share, &connections.buffers, at: context.now)
            } else if connections[slot].flow.outbox.readableBytes == 0 {
                connections[slot].flow.outbox = frames
            } else {
                connections[slot].flow.outbox.writeImmutableBuffer(frames)
                connections.accountForOutbox(of: slot, &context)
            }
            connections.list(slot, &context)
        }
        if share != nil { connections.enforceCeiling(&context) }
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
