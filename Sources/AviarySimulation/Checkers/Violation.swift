/// A rule that was broken, and how.
package struct Violation: Hashable, Sendable {
    /// The invariants of ZooKeeper's `Zab.tla`, under their original names, and the guarantees to
    /// clients.
    package enum Invariant: String, Hashable, Sendable {
        // Source: Zab.tla of ZooKeeper's zookeeper-specifications.
        /// No two servers lead one epoch at a time, from SYNCHRONIZATION on.
        case leadership1 = "Leadership1"
        /// An epoch has at most one leader, ever.
        case leadership2 = "Leadership2"
        /// Of any two servers' delivered sequences, one is a prefix of the other.
        case prefixConsistency = "PrefixConsistency"
        /// Only proposed transactions are delivered, and each zxid identifies only one transaction.
        case integrity = "Integrity"
        /// Of any two servers, one has delivered everything that the other has delivered.
        case agreement = "Agreement"
        /// A server that delivers a transaction has also delivered every transaction that other
        /// servers delivered before that transaction.
        case totalOrder = "TotalOrder"
        /// One leader's proposals are delivered in the order in which it made them.
        case localPrimaryOrder = "LocalPrimaryOrder"
        /// Transactions of an earlier epoch are delivered before those of a later one.
        case globalPrimaryOrder = "GlobalPrimaryOrder"
        /// A leader has delivered all transactions of earlier epochs before it proposes.
        case primaryIntegrity = "PrimaryIntegrity"
        /// No Aviary server receives an unexpected message.
        case shouldNotBeTriggered = "ShouldNotBeTriggered"

        /// Transactions that a server knows to be committed stay on its disk until the disk is
        /// replaced.
        case committedSurvives = "CommittedSurvives"
        /// No leader steps down because of a server with a different history.
        case historiesStayApart = "HistoriesStayApart"

        // Disks and trees.
        case committedIsDurable = "CommittedIsDurable"
        case durableIsKept = "DurableIsKept"
        case recovery = "Recovery"
        case equalDigests = "EqualDigests"
        case treeIsHistory = "TreeIsHistory"
        case codec = "Codec"

        // Clients.
        case writesLinearizable = "WritesLinearizable"
        case writtenOnce = "WrittenOnce"
        /// A write takes effect before its client has a new connection, or never.
        case settledOnReconnect = "SettledOnReconnect"
        case sessionOrder = "SessionOrder"
        case zxidsRise = "ZxidsRise"
        case readsHistory = "ReadsHistory"
        case syncSeesCommitted = "SyncSeesCommitted"
        case watchBeforeValue = "WatchBeforeValue"
        case watchWasSet = "WatchWasSet"
        case ephemeralsLiveWithSession = "EphemeralsLiveWithSession"
        case sequenceNumbersAreNew = "SequenceNumbersAreNew"
        case expiredOnlyIfSilent = "ExpiredOnlyIfSilent"
        /// After a report of possible loss, a leader ends all earlier sessions before it serves anybody.
        case lossEndsSessions = "LossEndsSessions"
        /// A leader ends a session for a loss only if one was reported after the session began.
        case endedOnlyAfterLoss = "EndedOnlyAfterLoss"
        case readOnlyChangesNothing = "ReadOnlyChangesNothing"
        case refusedOnlyIfEnded = "RefusedOnlyIfEnded"
        /// With `acl.inherit`, a create has its parent's ACL exactly where it asked for the default.
        case aclsAreInherited = "ACLsAreInherited"
        /// A member enforces the settings in its tree, and those are valid.
        case settingsAreTheNode = "SettingsAreTheNode"
        /// No client resumes a session without its password.
        case sessionsNeedTheirPassword = "SessionsNeedTheirPassword"
        /// A stream of the change feed delivers the committed history without a gap, or an error.
        case feedIsHistory = "FeedIsHistory"

        // During faults.
        case minorityStopsServing = "MinorityStopsServing"
        case majorityMakesProgress = "MajorityMakesProgress"
        /// Voters that must have every acknowledged write elect a leader without an operator.
        case safeQuorumServes = "SafeQuorumServes"
        /// A short fault disconnects no client of a member that keeps running.
        case hiccupsDisconnectNobody = "HiccupsDisconnectNobody"
        /// A member that finds no leader closes its connections in time.
        case clientsAreLetGo = "ClientsAreLetGo"
        /// A client that can reach a healthy majority is answered or let go.
        case clientsMakeProgress = "ClientsMakeProgress"
        case slowDiskSlowsNobody = "SlowDiskSlowsNobody"
        case lagIsBounded = "LagIsBounded"
        case disconnectedBeforeExpiry = "DisconnectedBeforeExpiry"

        /// An observer that can reach a healthy follower finds a master.
        case observersFindAMaster = "ObserversFindAMaster"

        // Planned work.
        case handOverKeepsServing = "HandOverKeepsServing"
        /// A drain leaves no write applied without a reply.
        case drainAnswersWrites = "DrainAnswersWrites"

        // Under load.
        case loadCausesNoElection = "LoadCausesNoElection"

        case liveness = "Liveness"
    }

    package let invariant: Invariant
    package let detail: String
    /// When the violation occurred, in simulated microseconds.
    package let time: Int64
}
