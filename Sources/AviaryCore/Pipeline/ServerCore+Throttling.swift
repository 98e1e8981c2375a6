import AviaryWire
import DequeModule

/// Applies the `RequestThrottle` to connections.
extension ServerCore {
    package var outstandingCount: Int { inFlight.count + forwarded.count + throttle.parkedCount }

    func isThrottled(_ slot: UInt32, frameBytes: Int) -> Bool {
        let cost = connections[slot].waiting.isEmpty ? nil : connections[slot].waitingCost
        return throttle.holds(
            frameBytes: frameBytes, waitingCost: cost, outstanding: outstandingCount)
    }

    /// What the driver is to do with a connection's socket next.
    mutating func next(on slot: UInt32) -> Outbox.Next {
        if !connections[slot].overdue.isEmpty { return .takeMore }
        if connections[slot].kerberos.isChecking || isDelayed(slot) { return .wait }
        let input = connections[slot].input
        guard isThrottled(slot, frameBytes: connections[slot].leftFrameBytes) else {
            return input == .consumed ? .read : .takeMore
        }
        if input == .pending {
            connections[slot].input = .throttled(since: now.monotonicMilliseconds)
        }
        if !connections[slot].isHeld {
            connections[slot].isHeld = true
            throttle.held.append(connections[slot].id)
            statistics.throttleWaits += 1
        }
        return .wait
    }

    /// Resumes throttled connections after outstanding requests have completed.
    mutating func releaseHeld() {
        if throttle.held.isEmpty || outstandingCount > settings.globalOutstandingLimit { return }
        var candidates: [ConnectionID] = []
        swap(&candidates, &throttle.held)
        for id in candidates where connections.contains(id) {
            if isThrottled(id.slot, frameBytes: connections[id.slot].leftFrameBytes) {
                throttle.held.append(id)
            } else {
                connections[id.slot].isHeld = false
                list(id.slot)
            }
        }
    }

    /// Whether a connection's frames were held for longer than `throttled_op_wait_time`.
    func isHeldTooLong(_ slot: UInt32) -> Bool {
        guard case .throttled(let since) = connections[slot].input else { return false }
        let limit = settings.throttledOpWaitMilliseconds
        return limit > 0 && now.monotonicMilliseconds - since > limit
    }

    /// About how many bytes the answer to a read will take.
    func estimatedReplyBytes(_ code: OpCode, _ source: JuteReader) -> Int {
        var reader = source
        switch code {
        case .getData, .getChildren, .getChildren2:
            guard let range = try? reader.readRange(), let id = tree.find(reader.span(range))
            else { return Self.smallReplyBytes }
            let perChild = 32
            return code == .getData
                ? Self.smallReplyBytes + tree.nodes[id].dataLength
                : Self.smallReplyBytes + Int(tree.nodes[id].numChildren) * perChild
        case .multiRead, .getEphemerals: return settings.maximumReplyBatchBytes
        case .notification, .create, .delete, .exists, .setData, .getACL, .setACL, .sync, .ping,
            .check, .multi, .create2, .reconfig, .checkWatches, .removeWatches, .createContainer,
            .deleteContainer, .createTTL, .auth, .setWatches, .sasl, .getAllChildrenNumber,
            .setWatches2, .addWatch, .whoAmI, .createSession, .closeSession, .error:
            return Self.smallReplyBytes
        }
    }

    /// The size allowed for a reply header and a Stat.
    private static let smallReplyBytes = 128
}
