import AviaryWire
import DequeModule
import NIOCore

extension Database {
    mutating func watch(
        _ path: RawSpan, _ modes: WatchModes, on slot: UInt32, _ connections: inout ConnectionTable,
        _ context: inout StepContext
    )
        throws(ZooKeeperError)
    {
        if !connections.tenants.isEmpty {
            try connections.tenants.checkWatchLimit(
                at: path, on: connections[slot], watches, &context)
        }
        arm(path, modes, on: slot, &connections, &context)
    }

    private static let workPerWatch = 8

    /// Sets a watch without checking the tenant's watch limit, so that a reconnecting client keeps
    /// its watches.
    private mutating func arm(
        _ path: RawSpan, _ modes: WatchModes, on slot: UInt32, _ connections: inout ConnectionTable,
        _ context: inout StepContext
    ) {
        let pair =
            connections.tenants.isEmpty
            ? .none : connections.tenants.pair(at: path, connections[slot].tenancy)
        context.turnWork += Self.workPerWatch
        guard let number = watches.add(modes, at: path, slot: slot, tenants: pair) else { return }
        connections[slot].watched.append(number)
        if connections[slot].watched.count >= connections[slot].watchedLimit {
            dropStaleWatches(of: slot, &connections)
        }
    }

    /// Drops the path ids of watches that have fired. The list must double in size before the next
    /// cleanup, which amortizes the cost.
    private mutating func dropStaleWatches(of slot: UInt32, _ connections: inout ConnectionTable) {
        var live = exchange(&connections[slot].watched, with: [])
        // Deduplicate by sorting, which is much faster than a set: the ids are mostly sorted. The list
        // can take megabytes, so it is not copied.
        live.sort()
        var kept = 0
        for index in live.indices
        where (kept == 0 || live[index] != live[kept - 1])
            && watches.isLive(live[index], slot: slot)
        {
            live[kept] = live[index]
            kept += 1
        }
        live.removeLast(live.count - kept)
        if kept < live.capacity / 8 { live = live.map(\.self) }
        connections[slot].watched = live
        connections[slot].watchedLimit = max(64, 2 * live.count)
    }

    mutating func addWatch(
        _ request: WatchRequest, on slot: UInt32, _ connections: inout ConnectionTable,
        _ context: inout StepContext
    ) throws(ZooKeeperError) {
        switch request.type {
        case 0: try watch(request.path.bytes.raw, .persistent, on: slot, &connections, &context)
        case 1:
            try watch(
                request.path.bytes.raw, .persistentRecursive, on: slot, &connections, &context)
        default: throw .marshallingError
        }
    }

    /// Handles checkWatches and removeWatches.
    mutating func findWatches(
        _ request: WatchRequest, removing: Bool, on slot: UInt32,
        _ connections: inout ConnectionTable,
        _ context: inout StepContext
    ) throws(ZooKeeperError) {
        let wanted: WatchModes
        switch request.type {
        case 1: wanted = .child
        case 2: wanted = .data
        case 3: wanted = .all
        case 4: wanted = .persistent
        case 5: wanted = .persistentRecursive
        default: throw .marshallingError
        }
        let path = request.path.bytes
        let held = watches.modes(at: path.raw, slot: slot).intersection(wanted)
        if held.isEmpty { throw .noWatcher }
        if removing { watches.remove(wanted, at: path.raw, slot: slot) }

        // That a one-time watch is still there would show that the node has not changed.
        if held.isSubset(of: [.data, .child]), let id = tree.find(path.raw),
            !mayRead(id, on: slot, &connections, &context)
        {
            throw .noWatcher
        }
    }

    private mutating func mayRead(
        _ id: NodeID, on slot: UInt32, _ connections: inout ConnectionTable,
        _ context: inout StepContext
    ) -> Bool {
        tree.aclID(of: id) == .openToAll
            || (try? checkAccess(to: id, .read, on: slot, &connections, &context)) != nil
    }

    /// Re-registers watches after a reconnect, and immediately sends the events that were missed.
    ///
    /// Source: DataTree.setWatches, ZooKeeper 3.10.0. Deviation: there, a watch whose event the ACL
    /// withholds is dropped. Here it is set, so that nothing shows when the node last changed.
    mutating func answerSetWatches(
        _ header: RequestHeader, _ source: consuming JuteReader, _ code: OpCode, on slot: UInt32,
        reply: inout ByteBuffer, _ connections: inout ConnectionTable, _ context: inout StepContext
    ) {
        let body = source
        var cursor =
            connections[slot].setWatchesCursor.take() ?? SetWatchesCursor(code, at: context.now)
        do throws(WireError) {
            while !cursor.isAtEnd {
                rearm(
                    try cursor.nextSlice(of: body), on: slot, reply: &reply, &connections, &context)
            }
        } catch {
            connections[slot].writeReply(
                header.xid, tree.lastProcessedZxid, error: .marshallingError, to: &reply, &context)
            return
        }
        connections[slot].writeReply(header.xid, tree.lastProcessedZxid, to: &reply, &context)
    }

    private mutating func rearm(
        _ request: SetWatchesRequest, on slot: UInt32, reply: inout ByteBuffer,
        _ connections: inout ConnectionTable, _ context: inout StepContext
    ) {
        func restore(
            _ paths: [Path], _ mode: WatchModes, missed: (StatPersisted?) -> WatchEventType?
        ) {
            for path in paths {
                let id = tree.find(path)
                if let type = missed(id.map { tree.persistedStat(of: $0) }),
                    id.map({ mayRead($0, on: slot, &connections, &context) }) != false
                {
                    Self.writeNotification(type, path.bytes.raw, .none, to: &reply)
                } else {
                    arm(path.bytes.raw, mode, on: slot, &connections, &context)
                }
            }
        }
        let seen = request.relativeZxid
        restore(request.data, .data) { stat in
            guard let stat else { return .nodeDeleted }
            return stat.mzxid > seen ? .nodeDataChanged : nil
        }
        restore(request.exist, .data) { $0 == nil ? nil : .nodeCreated }
        restore(request.child, .child) { stat in
            guard let stat else { return .nodeDeleted }
            return stat.pzxid > seen ? .nodeChildrenChanged : nil
        }
        for path in request.persistent?.plain ?? [] {
            arm(path.bytes.raw, .persistent, on: slot, &connections, &context)
        }
        for path in request.persistent?.recursive ?? [] {
            arm(path.bytes.raw, .persistentRecursive, on: slot, &connections, &context)
        }
    }

    /// Applies the next slice of a long setWatches, unless it is the last one or is malformed.
    ///
    /// - Returns: true if the frame must stay in the input queue until the connection's next
    ///   turn.
    mutating func applySliceOfSetWatches(
        _ frame: RawSpan, _ admission: Admission, on slot: UInt32, reply: inout ByteBuffer,
        _ connections: inout ConnectionTable, _ context: inout StepContext
    ) -> Bool {
        let begun = connections[slot].setWatchesCursor.take()
        var reader = JuteReader(frame)
        guard admission == .admit, connections[slot].phase == .established,
            connections[slot].flow.waiting.isEmpty, let header = try? RequestHeader(from: &reader),
            let code = OpCode(rawValue: header.type), code.setsWatches
        else { return false }
        var cursor = begun ?? SetWatchesCursor(code, at: context.now)
        defer { connections[slot].setWatchesCursor = cursor }
        guard !cursor.isAtLastSlice(of: reader.remaining),
            let slice = try? cursor.nextSlice(of: reader)
        else { return false }
        rearm(slice, on: slot, reply: &reply, &connections, &context)
        connections[slot].answerPingEarly(
            waitingSince: cursor.begunAt, tree.lastProcessedZxid, to: &reply, &context)
        return true
    }
}
