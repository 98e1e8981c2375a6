package import AviaryWire

extension QuorumPeer {
    /// The state recovered from disk at startup.
    package struct Recovered: Sendable {
        /// The end of the log, all of which is durable.
        package var lastZxid: Zxid
        package var acceptedEpoch: Int64 = 0
        package var currentEpoch: Int64 = 0
        /// The zxid of the oldest snapshot that the log can be truncated to.
        package var floor = Zxid.zero
        /// The last entries of the log without a gap, up to `lastZxid`; may be empty.
        package var proposals: [Proposal] = []
        /// The summary saved by `saveSummary` and `noteCommitted`; nil if there is none, as in a
        /// directory written by Apache ZooKeeper.
        package var summary: LogSummary?
        package var history: HistoryID?
        package var condition = DataCondition.complete
        /// The list under which this member's history was last continued: that of its last leader, or of
        /// a reconfiguration since. Only this server, if it ran alone. Nil if it is not known.
        package var leaderList: QuorumVerifier?
        /// The voters whose data an operator has declared lost, until this member enters an epoch.
        package var lostVoters: [ServerID] = []

        package init(lastZxid: Zxid) {
            self.lastZxid = lastZxid
        }
    }

    package enum Role: Hashable, Sendable {
        /// Neither leading nor following, and not serving clients.
        case looking
        case leading
        case following(ServerID)
        case observing(ServerID)
    }

    /// Counts of a leader's learners. A learner is synced if proposals are forwarded to it.
    package struct LearnerCounts: Sendable {
        package var all = 0
        package var syncedFollowers = 0
        package var syncedNonVotingFollowers = 0
        package var syncedObservers = 0
        package var pendingSyncs = 0
    }

    /// A learner as its leader sees it.
    package struct LearnerView: Sendable {
        package let server: ServerID
        package let isObserver: Bool
        /// The highest zxid that the learner has acknowledged as logged.
        package let acknowledged: Zxid
    }

    package enum SuccessionEvent: Sendable {
        case announced(Succession)
        case answered(Candidacy, by: ServerID, LinkID)
        /// How long a sync takes here; nil if a directory cannot be written. See `wantsDiskProbes`.
        case disksProbed(syncMilliseconds: Int64?)
        /// This server is about to stop, and should not be elected.
        case drainBegan
        /// Its clients have left. A leader announces its successors.
        case clientsLeft
        /// A leader steps down.
        case drainEnded
    }

    package enum Event: Sendable {
        /// The log has been read, up to the zxid that the peer was initialized with.
        case started
        case deadlinePassed
        /// An operator has asked the leader of this epoch to let another voter lead. A follower
        /// that receives this event yields to `successor` in the next election.
        case handOverRequested(epoch: Int64, successor: ServerID? = nil)
        indirect case succession(SuccessionEvent)

        // The election port.
        indirect case vote(Notification, from: ServerID)
        /// The connection to another server's election port went down, or came up.
        case voterLost(ServerID)
        case voterFound(ServerID)

        // The local disk.
        /// All entries up to this zxid are durable.
        case persisted(Zxid)
        case epochsSaved
        /// Nothing after this zxid is in the log, or in the tree.
        case truncated(after: Zxid)
        /// The received snapshot has replaced all data, on disk and in memory.
        case snapshotInstalled(Zxid)
        /// More of that snapshot has been written.
        case installProgressed
        /// The answer to `reloadTree`.
        case treeReloaded

        // The quorum port, on a leader.
        case learnerConnected(LinkID)
        case learnerLost(LinkID)
        /// The learner has read more of its snapshot, or more of the log has been read for it.
        case learnerProgressed(LinkID)
        /// The answer to `awaitDrain`.
        case learnerDrained(LinkID)
        /// Part of a message has arrived from the learner.
        case learnerSending(LinkID)
        /// Messages from a learner, in order, but with all acknowledgements first: commits happen
        /// within the step, and requests are processed after the step.
        case receivedFromLearner([LearnerMessage], LinkID)
        /// The answer to `readLog`: one batch, from the last entry at or before `from` up to
        /// `through` at most. Nil if the log does not reach back that far, or if a snapshot would
        /// be cheaper and nothing has been sent yet.
        case logRead([Proposal]?, LinkID)

        // The quorum port, on a learner.
        case leaderConnected(LinkID)
        case leaderLost(LinkID)
        /// Part of the leader's snapshot or of a message has arrived.
        case leaderProgressed(LinkID)
        /// Messages from the leader, in the order received.
        case receivedFromLeader([LeaderMessage], LinkID)
        /// The whole snapshot stream that follows `snap` has arrived, including its signature. The
        /// zxid is taken from the `snap` message, and `members` is the data of `/zookeeper/config`.
        /// `newest` is the latest change that the tree shows.
        case snapshotReceived(Zxid, LinkID, members: ByteString? = nil, newest: Zxid = .zero)

        // From the core. `propose` occurs only on a leader.
        case propose(ProposalRun)
        /// A learner has requested a sync, and all earlier requests have been proposed.
        case answerSync(LinkID)
        /// A client of this leader has asked for a sync, which waits for `nextSyncRound`.
        case confirmLeadership
        /// The process has resumed after a pause, so a leader pings at once. If the whole ensemble
        /// was paused, the followers would otherwise use up their grace period waiting for the
        /// leader's ping, and the leader its own waiting for their replies.
        case resumed
        /// The tree does not match the digest of a transaction.
        case digestMismatch
        /// A message from the core to a learner, such as the answer to a `revalidate`.
        case answer(LeaderMessage, LinkID)
        /// A request, a `revalidate` or a `ping` for the leader. Dropped unless this server is a
        /// serving learner.
        case forward(LearnerMessage)
    }

    package enum Effect: Hashable, Sendable {
        // Disk, in order.
        case append(ProposalRun)
        /// Move damaged files aside, if not yet done, because a leader has their content. No event
        /// follows.
        case quarantine
        /// Write both epoch files; answered by `epochsSaved`.
        case saveEpochs(accepted: Int64, current: Int64)
        /// This member has entered an epoch: remove the markers of a recovery, a torn batch and
        /// lost voters. No event follows.
        case finishRecovery
        /// This recovering member must not count as new after a restart. No event follows.
        case noteEnsembleExists
        /// Saves the lineage of the history that is logged from now on. No event follows, but it is
        /// durable before any later effect.
        indirect case saveSummary(LogSummary)
        /// Saves the voters by which the leader counts quorums. No event follows, but it is durable
        /// before any later effect.
        case saveLeaderVoters([ServerID])
        /// Record this zxid as the commit point. The record may be lost if the machine crashes.
        case noteCommitted(Zxid)
        /// Drop log entries and snapshots later than this zxid, and the tree if it is later too;
        /// answered by `truncated`. If this fails, the process must stop.
        case truncate(after: Zxid)
        /// Replace all data with the received snapshot: no entry of the old log may be replayed on
        /// top of it. Answered by `snapshotInstalled`.
        case installSnapshot(Zxid)

        // Tree.
        /// Free the tree, to make room for the leader's. The files stay.
        case unloadTree
        /// Rebuild the tree from the whole log, since the leader's has not arrived. If this fails,
        /// the process must stop.
        case reloadTree
        /// Apply the appended transactions up to this zxid.
        case commit(upTo: Zxid)
        /// Like `commit`, but the entries are not known to be committed, so no snapshot may be
        /// written until this server leads (the dirty snapshot of ZooKeeper's Leader.lead).
        case adopt(upTo: Zxid)
        /// A configuration was committed or proposed. No event follows, but if reconfiguration is
        /// enabled, it is durable before any later effect.
        indirect case configured(Membership)
        /// Everything before this epoch is applied; new zxids follow this one.
        case startEpoch(Zxid)
        case changed(Role)

        // The election port.
        indirect case vote(Notification, to: ServerID)

        // The quorum port, on a leader. Messages on one link keep their order.
        /// Start accepting learners.
        case listen
        case sendToLearner(LeaderMessage, LinkID)
        /// Send one message to several learners.
        case sendToLearners(LeaderMessage, [LinkID])
        /// Send `snap` with this zxid and the tree as it is now.
        case sendSnapshot(Zxid, LinkID)
        case readLog(from: Zxid, through: Zxid, LinkID)
        /// Answered by `learnerDrained` once all earlier messages have been written to the socket.
        case awaitDrain(LinkID)
        case disconnectLearner(LinkID)
        /// Disconnect all learners, and any that connect before the next `listen`.
        case disconnectLearners

        // The quorum port, on a learner. Links are numbered by the peer.
        case connect(to: ServerID, LinkID)
        case sendToLeader(LearnerMessage, LinkID)
        case disconnectLeader(LinkID)
        /// Stop reading from the leader, or go on.
        case readLeader(Bool, LinkID)
        /// Send `ping` with this zxid and the sessions that were active since the last one.
        case answerPing(Zxid, LinkID)

        // The core.
        /// A request, a `revalidate` or a `ping`.
        case receivedFromLearner(LearnerMessage, ServerID, LinkID)
        /// A `revalidated`, a `sync`, an `extensions`, a `clock` or a `succession`.
        case receivedFromLeader(LeaderMessage)
        /// Messages that this learner sent in the last `milliseconds` may not have reached the
        /// leader, so the leader may expire sessions that are active here. Repeated at each
        /// heartbeat until an echo returns in time.
        case lagging(milliseconds: Int64)

        // The operator.
        indirect case report(Report)
    }
}
