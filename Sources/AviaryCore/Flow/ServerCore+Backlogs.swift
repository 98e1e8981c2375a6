import AviaryWire
import DequeModule
import NIOCore

/// Keeps the buffers of all connections within the memory budget.
extension ServerCore {
    private static let sweepMilliseconds: Int64 = 250

    package var bufferedBytes: Int { buffers.usage.total + throttle.outstandingCost }

    /// Whether pipelined requests, and requests for large replies, have to wait.
    var areBuffersFull: Bool {
        buffers.usage.unsent + throttle.outstandingCost + throttle.expectedReplyBytes
            > buffers.budget.replyBytes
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
        guard connections.contains(id), !connections[slot].buffers.isDiscarded else { return nil }
        let isClosing = connections[slot].phase == .closing
        let readAhead = isClosing ? 0 : max(0, report.inputBytes - BacklogReport.ownInputBytes)
        let before = connections[slot].buffers.usage
        buffers.change(&connections[slot].buffers, at: now) {
            ($0.unsent, $0.readAhead) = (report.unsentBytes, readAhead)
        }
        connections[slot].buffers.reportedAt = now.monotonicMilliseconds
        if report.hasProgressed { connections[slot].buffers.progressAt = now.monotonicMilliseconds }
        if readAhead < before.readAhead { wakeStarved() }
        if report.unsentBytes < before.unsent { releaseHeld() }
        if isClosing { return nil }
        if report.hasNewInput {
            sessions.touch(connections[slot].session, at: now)
            if case .throttled(let since) = connections[slot].input, report.unsentBytes == 0 {
                var reply = exchange(&connections[slot].outbox, with: ByteBuffer())
                answerPingEarly(on: slot, waitingSince: since, reply: &reply)
                connections[slot].outbox = reply
            }
        }
        // Limit each connection's read-ahead to the budget that is still free, so that one
        // connection cannot take all of it.
        let free = max(0, buffers.budget.readAheadBytes - buffers.usage.readAhead)
        if readAhead >= free, !connections[slot].buffers.isStarved {
            connections[slot].buffers.isStarved = true
            buffers.starved.append(id)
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
        writeReply(SpecialXid.ping, tree.lastProcessedZxid, to: &reply, slot)
        list(slot)
    }

    private static let keepAlivesPerTimeout: Int32 = 8

    private mutating func wakeStarved() {
        for id in exchange(&buffers.starved, with: []) where connections.contains(id) {
            connections[id.slot].buffers.isStarved = false
            listAgain(id.slot)
        }
    }

    mutating func discardBuffers(of slot: UInt32) {
        let hadInput = connections[slot].buffers.usage.readAhead > 0
        connections[slot].buffers.discard(&buffers, at: now)
        connections[slot].outbox = ByteBuffer()
        connections[slot].overdue = []
        if hadInput { wakeStarved() }
    }

    /// Under memory pressure, drops the connections that have been stalled for longest, and asks
    /// the driver for fresh reports on the others.
    mutating func sweepBacklogs() {
        let time = now.monotonicMilliseconds
        guard buffers.deadline <= time else { return }
        let backlogs = connections.all.filter { $0.buffers.usage.total > 0 }
            .map { (slot: $0.id.slot, progressAt: $0.buffers.progressAt) }
            .sorted { ($0.progressAt, $0.slot) < ($1.progressAt, $1.slot) }
        for (slot, progressAt) in backlogs where buffers.isUnderPressure {
            // Measure the stall up to the driver's last report, not up to now, so that a pause of
            // this server does not count against the client.
            let reportedAt = connections[slot].buffers.reportedAt
            let usage = connections[slot].buffers.usage
            if usage.unsent > 0, reportedAt - progressAt >= settings.stalledReaderMilliseconds,
                time - reportedAt <= 2 * Self.sweepMilliseconds
            {
                drop(slot)
            } else {
                listAgain(slot)
            }
        }
        buffers.deadline = buffers.isUnderPressure ? time + Self.sweepMilliseconds : .max
    }

    /// Enforces the hard limit on buffers by dropping the connections with the largest and oldest
    /// backlogs. Throttling alone is not enough, because commits fire watches however slowly the
    /// watchers read. A connection with only one queued piece is never dropped.
    mutating func enforceCeiling() {
        let ceiling = bufferCeilingBytes
        guard buffers.usage.total > ceiling, buffers.usage.queued > ceiling / 8 else { return }
        let time = now.monotonicMilliseconds
        let backlogs = connections.all.filter { $0.buffers.pieceCount > 1 }.map {
            let age = Double(time - $0.buffers.progressAt + 1)
            return (weight: Double($0.buffers.usage.queued) * age, slot: $0.id.slot)
        }
        // Free more than is needed, so that the next event does not trigger another sort.
        let target = ceiling - ceiling / 8
        for (_, slot) in backlogs.sorted(by: >) where buffers.usage.total > target { drop(slot) }
    }

    private mutating func drop(_ slot: UInt32) {
        statistics.backlogsDropped += 1
        let end = ConnectionEnd.unreadReplies(bytes: connections[slot].buffers.usage.total)
        discardBuffers(of: slot)
        connections[slot].discardsBacklog = true
        close(slot, end)
        releaseHeld()
    }
}
