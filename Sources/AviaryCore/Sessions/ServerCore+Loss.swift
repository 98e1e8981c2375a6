import AviaryWire
import NIOCore
import Zab

/// Ends all sessions after committed writes may have been lost (rule 10 of Sources/Zab/protocol.md). A client
/// could otherwise go on holding a lock whose node is gone.
///
/// The lineage marks the epoch that follows a loss, and a write to `/zookeeper` records that the sessions
/// have ended. Both are replicated, so any later leader can tell whether it has to finish the work.
///
/// Deviation: ZooKeeper keeps the sessions.
extension ServerCore {
    /// A leader's progress in ending the sessions. Meanwhile it serves neither clients nor learners'
    /// requests.
    struct SessionEnding: Sendable {
        /// In descending order; nil once the final write has been proposed.
        var remaining: [SessionID]?
        /// The last proposal. The next slice waits until it is applied.
        var barrier = Zxid.zero
    }

    package var isEndingSessions: Bool { sessionEnding != nil }

    /// Whether `continueEndingSessions` has something to do.
    var isSessionEndingDue: Bool {
        sessionEnding.map { $0.barrier <= tree.lastProcessedZxid } ?? false
    }

    /// Call when this server begins to lead.
    mutating func endSessionsIfWritesWereLost() {
        let firstAfterLoss = standaloneLossPoint?.next ?? Zxid(epoch: peer.lossEpoch)
        guard let node = tree.find(ReservedPath.zookeeper),
            tree.stat(of: node).mzxid < firstAfterLoss
        else { return }
        sessionEnding = SessionEnding(remaining: tree.sessions.keys.sorted(by: >))
        learnerWindows.isPaused = true
        context.effects.notices.append(.endingSessions(count: tree.sessions.count))
    }

    /// Proposes the next slice, or begins to serve once the last one is applied. Like
    /// `takeWaitingRequests`, this must not be called while the peer's effects are being executed.
    mutating func continueEndingSessions() {
        guard sessionEnding?.remaining != nil else {
            sessionEnding = nil
            learnerWindows.isPaused = false
            return
        }

        // A leader that runs out of zxids steps down, which clears `sessionEnding`.
        var work = 0
        while work < SessionLifecycle.expirySliceWork, let id = sessionEnding?.remaining?.popLast()
        {
            work += SessionLifecycle.work(ofEnding: id, in: database.tree)
            if sessions[id]?.isClosing == false { proposeClose(of: id, xid: 0, for: nil) }
        }
        if sessionEnding?.remaining?.isEmpty == true {
            sessionEnding?.remaining = nil
            recordEndOfSessions()
        }
        sessionEnding?.barrier = pipeline.lastProposed
    }

    /// Sets `/zookeeper` to the data that it has, which changes its mzxid. Every server can apply that.
    private mutating func recordEndOfSessions() {
        var request = ByteBuffer()
        request.writeJute(ReservedPath.zookeeper)
        request.writeJute(tree.find(ReservedPath.zookeeper).flatMap { tree.data(of: $0) })
        request.writeInteger(Int32(-1))

        let reader = JuteReader(request.readableBytesSpan)
        guard let body = try? WriteBody(.setData, reader, allowsExtensions: false) else {
            preconditionFailure("a request that was just written can be read")
        }
        submit(body, for: Origin(session: .none, identities: [.superUser], xid: 0, connection: nil))
    }
}
