import AviaryWire
import Zab

/// Replaces the tree of a running standalone server, at an operator's request.
extension ServerCore {
    /// The latest epoch that a client may have seen.
    package var latestEpoch: Int64 {
        Int64(max(pipeline.lastProposed, tree.lastProcessedZxid).epoch)
    }

    /// Closes all connections, and resumes serving from the new tree once it is on disk.
    ///
    /// - Parameter tree: a tree without sessions, at the beginning of an epoch.
    /// - Returns: false, with nothing changed, if this server is a member of an ensemble, is being
    ///   restored already, or has reached a later transaction.
    package mutating func restore(
        _ tree: consuming DataTree, at now: Now, into output: inout StepEffects
    ) -> Bool {
        enter(&output, at: now)
        defer { leave(&output) }
        guard !isMember, isLeading, tree.lastProcessedZxid > pipeline.lastProposed else {
            return false
        }
        endRun()
        peer = QuorumPeer(alone: settings.server, lastZxid: tree.lastProcessedZxid)
        changed(to: .looking)
        incomingTree = consume tree
        context.effects.disk.append(.installSnapshot(snapshotOfIncoming()))
        return true
    }
}
