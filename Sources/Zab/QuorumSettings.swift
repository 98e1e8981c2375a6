package import AviaryWire

/// A member's settings for itself and its ensemble. Times are in milliseconds; names follow
/// ZooKeeper.
package struct QuorumSettings: Hashable, Sendable {
    package var server: ServerID
    /// The configuration at startup. `DurableState` has the current one.
    package var ensemble: EnsembleConfiguration
    /// A configuration that was proposed before startup, and neither committed nor withdrawn.
    package var proposedEnsemble: EnsembleConfiguration?
    /// `reconfigEnabled`. See `Membership`.
    package var mayReconfigure = false

    package var tickTime: Int64 = 3000
    /// The ticks allowed for discovery, and again for synchronization.
    package var initLimit: Int64 = 10
    /// Ticks that a synchronized peer may be silent, or a proposal may go unacknowledged.
    package var syncLimit: Int64 = 5
    /// How long a leader and its quorum may be out of touch. The other timeouts derive from it.
    package var leaderTimeout = SessionTimers.leaderTimeoutMilliseconds
    package var bootstrap = BootstrapPolicy()
    package var priorities = LeaderPriorities()
    /// How long a voter must be healthy and in sync before its priority counts.
    package var priorityDelay: Int64 = 30_000
    /// Safeguards that a simulation turns off, to show that its checkers notice.
    package var disabled: Set<Safeguard> = []
    /// `fastleader.minNotificationInterval`.
    package var minimumNotificationInterval: Int64 = 200
    /// `fastleader.maxNotificationInterval`.
    package var maximumNotificationInterval: Int64 = 60_000
    /// How long a winner waits for better votes. `FastLeaderElection.finalizeWait`.
    package var finalizeWait: Int64 = 200
    /// `leaderConnectDelayDuringRetryMs`.
    package var leaderConnectDelay: Int64 = 100
    package var leaderConnectAttempts = 5
    /// The ticks allowed for all attempts to connect to the leader; 0 means `initLimit`.
    package var connectToLearnerMasterLimit: Int64 = 0
    /// Committed proposals kept for learners that lag. `commitLogCount`.
    package var historyLimit = 500
    /// The byte limit on those proposals. Whichever of the two limits is reached first applies.
    /// It also limits how far a leader commits ahead of its own disk.
    package var historyByteLimit = 32 << 20
    /// `holdConnections`: whether clients stay connected through a change of leader.
    package var holdsConnections = true
    /// `observerLagLimit`, in milliseconds; see `lagLimit`.
    package var observerLagLimit: Int64 = 300_000
    /// How much a learner reads from its leader while it replaces its log.
    package var heldByteLimit = 64 << 20
    /// How many bytes of history are sent to a learner, or applied by it, in one step. A single
    /// proposal may exceed this limit.
    package var batchByteLimit = defaultBatchByteLimit
    package static let defaultBatchByteLimit = 2 << 20
    /// Whether a learner with a diverged history is sent a snapshot rather than a TRUNC,
    /// where that is safe.
    package var prefersSnapshots = true
    /// Whether the members keep old logs, in which a snapshot would leave a hole.
    package var retainsHistory = false
    /// Whether a learner that is behind always gets a snapshot.
    package var forceSnapshotSync = false
    /// How many observers may be sent a snapshot at a time. `leader.maxConcurrentSnapSyncs`.
    package var maximumSnapSyncs = 10
    /// How many observers may be sent a diff at a time. `leader.maxConcurrentDiffSyncs`.
    package var maximumDiffSyncs = 100
    /// Observers sync from any follower (`observerMasterPort`) instead of the leader.
    package var usesObserverMasters = false
    /// Whether the driver can read proposals back from the log. See `SyncPlan.readLog`.
    package var readsLog = true
    /// The wall clock minus the monotonic clock at startup. If nil, epochs are never derived from
    /// the clock.
    package var wallClockOffset: Int64?
    /// Chosen at random when the server starts. It identifies the process, and seeds the nonces of
    /// its epochs.
    package var incarnation: UInt64 = 0
    /// The zxid counter at which an epoch is exhausted. Simulations lower it so that they can reach
    /// it.
    package var endOfEpoch = UInt32.max

    package init(server: ServerID, ensemble: EnsembleConfiguration) {
        self.server = server
        self.ensemble = ensemble
    }

    package var membership: Membership {
        Membership(
            of: server, in: ensemble, proposed: proposedEnsemble, mayChange: mayReconfigure)
    }

    /// The nonce for an epoch: never 0, and unique to this leader; see `Lineage`.
    func nonce(of epoch: Int64, followsLoss: Bool = false) -> UInt64 {
        var nonce = incarnation ^ UInt64(bitPattern: epoch &* 0x9e37_79b9)
        nonce ^= UInt64(bitPattern: server.rawValue) << 56
        return Lineage.Epoch.nonce(nonce &* 0x2545_f491_4f6c_dd1d, followsLoss: followsLoss)
    }

    /// How many elections a member is assumed to have missed at most, if no voter remembers them.
    static let maximumMissedElections: Int64 = 32

    /// A clock-derived epoch, higher than any that elections alone can have reached.
    func epochByClock(at now: Instant, after known: Int64) -> Int64 {
        wallClockOffset.map {
            Zxid.epochByClock(atMilliseconds: now.milliseconds + $0, after: known)
        } ?? 0
    }

    func applies(_ safeguard: Safeguard) -> Bool {
        disabled.isEmpty || !disabled.contains(safeguard)
    }
}

/// A rule of the protocol that `QuorumSettings.disabled` can turn off.
package enum Safeguard: Hashable, Sendable {
    case stepDown
    case expiryGrace
    case syncConfirmation
    /// The checks of rule 8 against diverged histories: in an election, by a leader, and by a
    /// learner.
    case candidateCheck, learnerCheck, leaderCheck
    case gapCheck
    case diskBypass
    case lagLimit
    case commitBatches
    case lagReports
    /// The limits on holding connections: by time, by the timeout in the log, and for local sessions.
    case searchLimit, loggedTimeout, localWrites
    /// Planned work: an optional election needs fit voters, and a drain answers what it has taken.
    case fitness, drainReplies
    case masterOrder
    /// A member's lists follow its history: the one in a snapshot, and the one in LEADERINFO.
    case snapshotList, announcedList
    /// Rule 10: sessions end after a loss, also if another leader has to end them.
    case lossMark, lossSuccession
}
