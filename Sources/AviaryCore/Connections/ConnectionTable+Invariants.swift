import AviaryWire
import DequeModule
import NIOCore
import Zab

extension ConnectionTable {
    /// Recomputes the totals, and traps on a mismatch.
    func checkInvariants(proposalCount: Int) {
        if count == 0 {
            precondition(throttle.parkedCount == 0, "only connections wait")
            precondition(throttle.outstandingCost == 0 && throttle.largeBytes == 0, "nothing waits")
        }
        var cost = 0
        var parked = 0
        var inFlightCount = 0
        for connection in all {
            var own = 0
            for waiting in connection.flow.waiting {
                own += waiting.cost
                if case .inFlight = waiting {
                    inFlightCount += connection.flow.isHeld ? 0 : 1
                } else {
                    parked += 1
                }
            }
            precondition(
                own == connection.flow.waitingCost, "what a connection waits for is counted")
            cost += own
            precondition(
                connection.flow.input.byteCount == connection.flow.buffers.usage.input,
                "input is charged")
        }
        precondition(
            throttle.waiterCount == all.count { $0.flow.pause == .window }
                && throttle.waiterCount == throttle.waiters.count { isWaiting($0) },
            "a connection that waits for the window is in its queue")
        checkLeases()
        precondition(
            all.reduce(0) { $0 + $1.flow.buffers.usage.total }
                == buffers.usage.total + buffers.savedBytes,
            "buffers are counted")
        precondition(
            all.reduce(0) { $0 + $1.flow.expectedReplyBytes } == throttle.expectedReplyBytes,
            "expected replies are counted")
        precondition(cost == throttle.outstandingCost, "waiting requests are counted")
        precondition(parked == throttle.parkedCount, "parked requests are counted")
        precondition(
            all.count { !$0.flow.waiting.isEmpty } == throttle.waitingConnectionCount,
            "connections that wait are counted")
        precondition(inFlightCount <= proposalCount, "each write waits for one proposal")
    }

    private func checkLeases() {
        let waiters = pool.frameWaiters.all + pool.replyWaiters.all + pool.hugeReplyWaiters
        precondition(
            all.count { $0.flow.pause == .memory } == waiters.count { isWaiting($0) },
            "a connection that waits for a lease is in one queue")
        precondition(
            all.reduce(0) { $0 + $1.flow.inputLease } == pool.inputBytes, "leased input is counted")
        precondition(
            all.reduce(0) { $0 + $1.flow.replyLease } == pool.replyBytes,
            "leased replies are counted")
        precondition(
            all.count { $0.flow.hasLeasedFrame } == pool.frameCounts.values.reduce(0, +),
            "leased frames are counted by address")
        precondition(
            pool.passer.map { contains($0) && self[$0.slot].flow.hasLeasedFrame } ?? true,
            "the connection that went out of turn still has its frame")
        for connection in all {
            precondition(
                connection.flow.input.byteCount <= connection.flow.inputCapacity,
                "all input beyond the floor is leased")
            precondition(
                !connection.flow.hasLeasedFrame || connection.flow.unleasedFrameBytes == 0,
                "a lease covers its whole frame")
            precondition(
                connection.flow.inputLease == 0 || !connection.flow.input.isEmpty,
                "a connection without input leases none")
        }
    }
}
