import AviaryWire
import DequeModule
import Zab

extension ServerCore {
    /// Recomputes the request and tree counters, and traps on a mismatch. For tests and fuzzing.
    /// O(nodes and connections).
    package func checkInvariants() {
        tree.checkInvariants()
        checkWaiting()
        let ordered = effects.disk.count + effects.peers.count + effects.clients.count
        precondition(ordered + effects.notices.count == 0, "the driver has all effects")
        precondition(lastProposed >= tree.lastProcessedZxid, "what is applied was proposed")
        // A learner proposes nothing, and knows the sessions of its own connections only.
        if isLeading && inFlight.isEmpty {
            precondition(
                preparer.outstanding.hasNoACL, "a list is kept for what is outstanding alone")
            precondition(preparer.outstanding.isEmpty, "what is applied is not outstanding")
            precondition(preparer.outstanding.digest == tree.digest, "the digest was foretold")
            let known = sessions.sessions.filter { !$0.value.isLocal }.keys
            precondition(
                Set(known) == Set(tree.sessions.keys), "the sessions are those of the tree")
        }
        if connections.count == 0, abandonedWatches.isEmpty {
            precondition(watches.isEmpty, "only connections watch")
            precondition(watches.count == 0, "watches are counted")
            precondition(
                outstandingCount == inFlight.count + forwarded.count, "only connections wait")
            precondition(throttle.outstandingCost == 0 && throttle.largeBytes == 0, "nothing waits")
        }
    }

    private func checkWaiting() {
        var cost = 0
        var parked = 0
        var inFlightCount = 0
        for connection in connections.all {
            var own = 0
            for waiting in connection.waiting {
                own += waiting.cost
                if case .inFlight = waiting { inFlightCount += 1 } else { parked += 1 }
            }
            precondition(own == connection.waitingCost, "what a connection waits for is counted")
            cost += own
            if connection.isHeld {
                precondition(throttle.held.contains(connection.id), "who is held is let go again")
            }
        }
        precondition(
            connections.all.reduce(0) { $0 + $1.buffers.usage.total }
                == buffers.usage.total + buffers.savedBytes,
            "buffers are counted")
        precondition(
            connections.all.reduce(0) { $0 + $1.expectedReplyBytes } == throttle.expectedReplyBytes,
            "expected replies are counted")
        precondition(cost == throttle.outstandingCost, "what waits is counted")
        precondition(parked == throttle.parkedCount, "parked requests are counted")
        precondition(
            connections.all.count { !$0.waiting.isEmpty } == throttle.waitingConnectionCount,
            "connections that wait are counted")
        precondition(inFlightCount <= inFlight.count, "each write waits for one proposal")
    }
}
