import AviaryWire
import Zab

/// Charges the unsent output of streams to the budget of the connections' buffers.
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
}

/// Syncs with the leader on behalf of continuous backups.
extension ServerCore {
    /// Keeps `FeedSource.confirmation` recent for as long as it is called.
    package mutating func confirmFeed(at time: Now, into output: inout StepEffects) {
        enter(&output, at: time)
        defer { leave(&output) }
        let due =
            feedConfirmation.map { $0.askedAt + FeedConfirmation.intervalMilliseconds } ?? .min
        if role != .looking, feedSync == nil, now.monotonicMilliseconds >= due {
            feedSync = FeedConfirmation.Request(askedAt: now)
            if isLeading {
                let awaited = (zxid: pipeline.lastProposed, round: peer.nextSyncRound)
                feedSync?.awaited = awaited
                if awaited.round > 0 { drive(.confirmLeadership) }
            } else {
                forwarded.syncs.append(.feed)
                drive(
                    .forward(
                        .request(ForwardedRequest(syncing: .none, cxid: FeedConfirmation.cxid))))
            }
        }
        if let awaited = feedSync?.awaited, tree.lastProcessedZxid >= awaited.zxid,
            peer.confirmedRound >= awaited.round
        {
            completeFeedSync()
        }
    }

    mutating func completeFeedSync() {
        guard let request = feedSync.take() else { return }
        feedConfirmation = FeedConfirmation(
            zxid: tree.lastProcessedZxid,
            milliseconds: request.leaderMilliseconds ?? request.askedAt.wallMilliseconds,
            askedAt: request.askedAt.monotonicMilliseconds)
    }
}
