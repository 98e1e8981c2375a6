import AviaryWire
import DequeModule
import NIOCore

/// Keeps the buffers of all connections within the memory budget.
extension ServerCore {
    package var bufferedBytes: Int {
        connections.buffers.usage.total + connections.throttle.outstandingCost
    }

    /// Counts the driver's buffers for a connection against the memory budget.
    ///
    /// - Returns: how many bytes of input the driver may buffer until the connection next appears
    ///   in `StepEffects.clients`; nil if the connection is closing, and its input is ignored.
    package mutating func report(
        _ report: BacklogReport, of id: ConnectionID, at now: Now, into output: inout StepEffects
    ) -> Int? {
        enter(&output, at: now)
        defer { leave(&output) }
        let slot = id.slot
        guard connections.contains(id), !connections[slot].flow.buffers.isDiscarded else {
            return nil
        }
        let isClosing = connections[slot].phase == .closing
        let readAhead = isClosing ? 0 : max(0, report.inputBytes - BacklogReport.ownInputBytes)
        let before = connections[slot].flow.buffers.usage
        connections.buffers.change(&connections.slots[Int(slot)].flow.buffers, at: now) {
            ($0.unsent, $0.readAhead) = (report.unsentBytes, readAhead)
        }
        connections[slot].flow.buffers.reportedAt = now.monotonicMilliseconds
        if report.hasProgressed {
            connections[slot].flow.buffers.progressAt = now.monotonicMilliseconds
        }
        if readAhead < before.readAhead { connections.wakeStarved(&context) }
        if report.unsentBytes < before.unsent { connections.releaseHeld(&context) }
        if isClosing { return nil }
        if report.hasNewInput {
            sessions.touch(connections[slot].session, at: now)
            if case .throttled(let since) = connections[slot].flow.input, report.unsentBytes == 0 {
                var reply = exchange(&connections[slot].flow.outbox, with: ByteBuffer())
                answerPingEarly(on: slot, waitingSince: since, reply: &reply)
                connections[slot].flow.outbox = reply
            }
        }
        // Limit each connection's read-ahead to the budget that is still free, so that one
        // connection cannot take all of it.
        let free = max(
            0, connections.buffers.budget.readAheadBytes - connections.buffers.usage.readAhead)
        if readAhead >= free, !connections[slot].flow.buffers.isStarved {
            connections[slot].flow.buffers.isStarved = true
            connections.buffers.starved.append(id)
        }
        return BacklogReport.ownInputBytes + free
    }

    /// Sends an unsolicited ping reply. The client's pings are queued behind its waiting request,
    /// and without a reply it would consider the server dead. Call only when the session has just
    /// been renewed, since the client takes the reply to mean that its session is alive.
    mutating func answerPingEarly(on slot: UInt32, waitingSince: Int64, reply: inout ByteBuffer) {
        let interval = Int64(connections[slot].timeoutMilliseconds / Self.keepAlivesPerTimeout)
        let silentSince = max(waitingSince, connections[slot].statistics.lastResponseAt)
        guard connections[slot].phase == .established,
            now.monotonicMilliseconds - silentSince >= interval
        else { return }
        connections[slot].writeReply(SpecialXid.ping, tree.lastProcessedZxid, to: &reply, &context)
        connections.list(slot, &context)
    }

    private static let keepAlivesPerTimeout: Int32 = 8
}
