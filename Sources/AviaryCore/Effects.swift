package import AviaryWire
package import Zab

/// The effects that a step asks the driver to perform: three ordered queues. One instance is
/// reused. The latest writes are in them only after `ServerCore.endRun`.
///
/// Large, rare cases are `indirect`, so that the frequent ones are cheap to move.
package struct StepEffects: ~Copyable, Sendable {
    package enum Disk: Sendable {
        case append(ProposalRun)
        /// The next entry opens a new file.
        case rollLog
        indirect case writeSnapshot(TreeSnapshot)
        /// Answered by `QuorumPeer.Event.epochsSaved`.
        case saveEpochs(accepted: Int64, current: Int64)
        /// Moves damaged files aside; see `QuorumPeer.Effect.quarantine`.
        case quarantine
        indirect case saveSummary(LogSummary)
        /// See `QuorumPeer.Effect.saveLeaderVoters`.
        case saveLeaderVoters([ServerID])
        /// See `QuorumPeer.Effect.finishRecovery`.
        case finishRecovery
        /// See `QuorumPeer.Effect.noteEnsembleExists`.
        case noteEnsembleExists
        case noteCommitted(Zxid)
        /// The committed and the proposed configuration.
        indirect case saveMembership(Membership)
        /// Truncates the log after a zxid and deletes later snapshots; answered by
        /// `QuorumPeer.Event.truncated`, through `reloaded` if it has a tree. On failure the process must stop.
        case truncate(after: Zxid, reloadsTree: Bool)
        /// Replaces all stored state with the snapshot. No entry of the old log may be replayed on
        /// top of the snapshot. Answered by `QuorumPeer.Event.snapshotInstalled`.
        indirect case installSnapshot(TreeSnapshot)

        /// Frees a tree that the core has given up, which would take long under its lock.
        indirect case release(TreeSnapshot)
        /// Rebuilds the tree from the files; answered by `reloaded`. On failure the process must stop.
        case reloadTree

        /// Whether pending snapshots are cancelled first, because they contain transactions that
        /// this effect discards, or would keep the old tree in memory.
        package var cancelsSnapshots: Bool {
            switch self {
            case .truncate, .installSnapshot, .release: true
            default: false
            }
        }
    }

    /// Effects on the links to other servers, in order on each link. See `QuorumPeer.Effect`.
    package enum Peer: Sendable {
        /// Sends a vote on the election port. Only the newest vote for each server matters.
        indirect case vote(Notification, to: ServerID)
        /// Start accepting learners.
        case listen
        case sendToLearner(LeaderMessage, LinkID)
        case sendToLearners(LeaderMessage, [LinkID])
        /// Sends `snap` with this zxid, followed by the tree.
        indirect case sendSnapshot(Zxid, TreeSnapshot, LinkID)
        /// Answered by `QuorumPeer.Event.logRead`.
        case readLog(from: Zxid, through: Zxid, LinkID)
        /// Answered by `QuorumPeer.Event.learnerDrained`.
        case awaitDrain(LinkID)
        case disconnectLearner(LinkID)
        /// Disconnects all learners, and refuses new ones until the next `listen`.
        case disconnectLearners
        case connect(to: ServerID, LinkID)
        case sendToLeader(LearnerMessage, LinkID)
        case disconnectLeader(LinkID)
        case readLeader(Bool, LinkID)
        /// The membership has changed, or a change is proposed.
        indirect case configure(Membership)
    }

    package enum Notice: Hashable, Sendable {
        /// The tree's digest differs from the one recorded in the transaction.
        case digestMismatch(Zxid)
        /// A write exceeded a quota, whether or not it was rejected.
        case quotaExceeded(QuotaExcess)
        /// A write was rejected because the tree has reached a voter's memory limit.
        case treeFull(bytes: Int, wanted: Int, limit: TreeLimit)
        indirect case tenantRefused(TenantRefusal)
        /// The ACL of the root kept a client from creating a node.
        indirect case topLevelNodeRefused(RefusedTopLevelNode)
        /// A parent is running out of sequence numbers, or has none left.
        case sequenceNumbers(below: Path, left: Int32)
        case connectionEnded(EndedConnection)
        /// The session's client sent nothing for longer than the session timeout.
        case sessionExpired(SessionID, timeoutMilliseconds: Int32)
        /// This leader ends all sessions, because committed writes may have been lost.
        case endingSessions(count: Int)
        case roleChanged(QuorumPeer.Role)
        case quorum(QuorumPeer.Report)
        case readOnlyBegun
        /// The server stops although these connections still wait for replies.
        case drainIncomplete(connections: Int)
        /// A node changed. Emitted only while `ServerCore.observedChanges` is set.
        case treeChanged(WatchEventType, ByteString, Zxid, Audience)
        case loginFailed(LoginAttempt, isThrottled: Bool)
        /// The reply would have exceeded the limit, in bytes.
        case multiReadRefused(RemoteAddress, limit: Int)
        /// The members that keep Keeper's extensions off; empty once they are announced again.
        case extensionsBlocked(by: [ServerID])
        /// `ServerCore.storedSupporters` has changed, and is to be written to disk.
        case supportersChanged
        /// The settings in force have changed.
        indirect case settingsApplied(LiveSettings, isNodeNew: Bool)
        /// A client's token waits to be checked; see `ServerCore.kerberosCheck`.
        case kerberosToken(ConnectionID)
        /// A change for the audit log.
        indirect case audited(AuditEntry)
        /// The leader sent a transaction that this server cannot decode. The server must stop.
        case unreadableTransaction(Zxid, WireError)
    }

    package var disk: [Disk] = []
    package var peers: [Peer] = []
    /// Connections that have output to send or must be closed. A connection is not added again
    /// until the driver has taken its outbox.
    package var clients: [ConnectionID] = []
    /// Events for the driver to log or act on.
    package var notices: [Notice] = []

    package init() {}
}
