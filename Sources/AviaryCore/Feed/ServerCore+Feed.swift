import AviaryWire
import Zab

/// The memory of streams, and the leader's confirmations for backups.
extension ServerCore {
    /// Whether a stream may read another batch. Together they get a quarter of the budget.
    package var hasRoomForFeed: Bool {
        connections.buffers.streamBytes < memoryBudget.bufferBytes / 4
    }

    /// - Parameter byteCount: negative to release memory.
    package mutating func chargeFeed(byteCount: Int, into output: inout StepEffects) {
        enter(&output)
        defer { leave(&output) }
        connections.buffers.streamBytes += byteCount
        connections.grantMemory(&context)
    }

    /// Keeps `FeedSource.confirmation` recent for as long as it is called.
    package mutating func confirmFeed(at time: Now, into output: inout StepEffects) {
        enter(&output, at: time)
        defer { leave(&output) }
        if isLeading, feedSync.begin(at: time) {
            feedSync.awaited = (pipeline.lastProposed, peer.nextSyncRound)
            if peer.nextSyncRound > 0 { drive(.confirmLeadership) }
        } else if isLearner, feedSync.begin(at: time) {
            forwarded.syncs.append(.feed)
            send(ForwardedRequest(syncing: .none, cxid: FeedSync.cxid))
        }
        feedSync.completeOnLeader(at: tree.lastProcessedZxid, confirmedRound: peer.confirmedRound)
    }
}
