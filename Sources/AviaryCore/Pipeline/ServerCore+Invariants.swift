import AviaryWire
import DequeModule
import Zab

extension ServerCore {
    /// Recomputes the request and tree counters, and traps on a mismatch. For tests and fuzzing.
    /// O(nodes and connections).
    package func checkInvariants() {
        tree.checkInvariants()
        connections.checkInvariants(proposalCount: pipeline.count + forwarded.count)
        let ordered =
            context.effects.disk.count + context.effects.peers.count + context.effects.clients.count
        precondition(ordered + context.effects.notices.count == 0, "the driver has all effects")
        precondition(
            pipeline.lastProposed >= tree.lastProcessedZxid, "what is applied was proposed")
        // A learner proposes nothing, and knows the sessions of its own connections only.
        if isLeading && pipeline.isEmpty {
            pipeline.checkIdle(digest: tree.digest)
            let known = sessions.tracker.sessions.filter { !$0.value.isLocal }.keys
            precondition(
                Set(known) == Set(tree.sessions.keys), "the sessions are those of the tree")
        }
        if connections.count == 0, database.abandonedWatches.isEmpty {
            precondition(watches.isEmpty, "only connections watch")
            precondition(watches.count == 0, "watches are counted")
        }
    }
}
