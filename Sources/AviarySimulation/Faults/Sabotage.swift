import Zab

/// Bugs that the simulator injects into its driver on purpose. The checkers must detect each of
/// them. Most come from ZooKeeper's history.
package enum Sabotage: String, Hashable, Sendable, CaseIterable {
    case acknowledgesEarly = "acknowledges-early"
    /// ZOOKEEPER-3911, 4646 and 4785.
    case acknowledgesHistoryEarly = "acknowledges-history-early"
    /// ZOOKEEPER-4882.
    case ignoresWriteErrors = "ignores-write-errors"
    case commitsOutOfOrder = "commits-out-of-order"
    /// H.1 in Tests/Pitfalls.md; related to ZOOKEEPER-1549.
    case keepsSnapshots = "keeps-snapshots"
    /// ZOOKEEPER-3642 and 2872.
    case installsInMemory = "installs-in-memory"
    /// ZOOKEEPER-2846.
    case keepsOldLog = "keeps-old-log"
    /// ZOOKEEPER-2307 and 1653.
    case losesEpochs = "loses-epochs"
    /// H.9 in Tests/Pitfalls.md.
    case proposesForeignRequests = "proposes-foreign-requests"
    /// ZOOKEEPER-4925.
    case skipsHistory = "skips-history"
    /// ZOOKEEPER-4306.
    case listsAllEphemerals = "lists-all-ephemerals"
    /// ZOOKEEPER-1277.
    case overflowsEpochs = "overflows-epochs"
    case refusesEarly = "refuses-early"
    case followsTheForgetful = "follows-the-forgetful"
    case yieldsToStrangers = "yields-to-strangers"
    case countsUnsynced = "counts-unsynced"
    case createsTreesAtOnce = "creates-trees-at-once"
    case decidesInOneQuorum = "decides-in-one-quorum"
    case leadsWithoutQuorum = "leads-without-quorum"
    case expiresWithoutGrace = "expires-without-grace"
    case skipsSyncConfirmation = "skips-sync-confirmation"
    case backsAnyCandidate = "backs-any-candidate"
    case ignoresGaps = "ignores-gaps"
    case ignoresLostTails = "ignores-lost-tails"
    case waitsForOwnDisk = "waits-for-own-disk"
    case lagsWithoutLimit = "lags-without-limit"
    case servesWithoutEcho = "serves-without-echo"
    case waitsForSnapshots = "waits-for-snapshots"
    case ignoresBackpressure = "ignores-backpressure"
    case ignoresPartialMessages = "ignores-partial-messages"
    case writesWithoutWindow = "writes-without-window"
    case proposesAllForwarded = "proposes-all-forwarded"
    case appliesBacklogAtOnce = "applies-backlog-at-once"
    case resumesSilently = "resumes-silently"
    case purgesNeededLog = "purges-needed-log"
    case forgetsLeaderList = "forgets-leader-list"
    case forgetsMoves = "forgets-moves"
    case skipsSettling = "skips-settling"
    case holdsWithoutLeader = "holds-without-leader"
    case trustsNegotiatedTimeout = "trusts-negotiated-timeout"
    case holdsLocalWrites = "holds-local-writes"
    case handsOverBlindly = "hands-over-blindly"
    case drainsWithoutReplies = "drains-without-replies"
    case dialsSilentMasters = "dials-silent-masters"
    case keepsSessions = "keeps-sessions"
    case forgetsLosses = "forgets-losses"
    case ignoresSnapshotList = "ignores-snapshot-list"
    case ignoresAnnouncedList = "ignores-announced-list"

    /// The rules of the protocol that this bug turns off.
    var safeguards: Set<Safeguard> {
        switch self {
        case .leadsWithoutQuorum: [.stepDown]
        case .expiresWithoutGrace: [.expiryGrace]
        case .skipsSyncConfirmation: [.syncConfirmation]
        case .backsAnyCandidate: [.candidateCheck]
        case .yieldsToStrangers: [.candidateCheck, .learnerCheck]
        case .followsTheForgetful: [.candidateCheck, .learnerCheck, .leaderCheck]
        case .keepsOldLog: [.gapCheck]
        case .waitsForOwnDisk: [.diskBypass]
        case .lagsWithoutLimit: [.lagLimit]
        case .servesWithoutEcho: [.lagReports]
        case .appliesBacklogAtOnce: [.commitBatches]
        case .holdsWithoutLeader: [.searchLimit]
        case .trustsNegotiatedTimeout: [.loggedTimeout]
        case .holdsLocalWrites: [.localWrites]
        case .handsOverBlindly: [.fitness]
        case .drainsWithoutReplies: [.drainReplies]
        case .dialsSilentMasters: [.masterOrder]
        case .keepsSessions: [.lossMark]
        case .forgetsLosses: [.lossSuccession]
        case .ignoresSnapshotList: [.snapshotList]
        case .ignoresAnnouncedList: [.announcedList]
        default: []
        }
    }

    package var explanation: String {
        switch self {
        case .acknowledgesEarly: "a disk reports an entry as durable before it is synced"
        case .acknowledgesHistoryEarly: "the same, but only while a learner synchronizes"
        case .ignoresWriteErrors: "a disk reports an entry as durable after a failed write"
        case .commitsOutOfOrder: "a follower applies two transactions in the wrong order"
        case .keepsSnapshots:
            "a truncation keeps later snapshots, and a server writes a snapshot at startup"
        case .installsInMemory: "a leader's snapshot is used and not written to disk"
        case .keepsOldLog: "a learner keeps its old log after installing a snapshot"
        case .losesEpochs: "epochs are reported as durable without being written"
        case .proposesForeignRequests:
            "a leader proposes a check request that a learner has forwarded"
        case .skipsHistory: "a leader leaves a transaction out of the history that it sends"
        case .listsAllEphemerals:
            "a closeSession transaction lists all ephemerals, even beyond the size limit"
        case .overflowsEpochs: "a leader's zxid counter overflows into the next epoch"
        case .refusesEarly: "a leader reports a session as expired before that is committed"
        case .followsTheForgetful:
            "a server follows a leader that lacks committed transactions"
        case .yieldsToStrangers: "a leader steps down for a server of another history"
        case .countsUnsynced: "a starting server treats unsynced log entries as durable"
        case .createsTreesAtOnce:
            "empty servers elect a leader before all other servers have responded"
        case .decidesInOneQuorum:
            "a server that starts asks only the old members, though new ones are proposed"
        case .leadsWithoutQuorum: "a leader that has lost its quorum serves until syncLimit"
        case .expiresWithoutGrace: "a new leader expires sessions that the old one may still serve"
        case .skipsSyncConfirmation: "a leader answers syncs without asking a quorum"
        case .backsAnyCandidate: "voters treat a restored member as empty, and elect it by epoch"
        case .ignoresGaps: "a member serves though the middle of its log is missing"
        case .ignoresLostTails: "a member votes though its log ends before what it has committed"
        case .waitsForOwnDisk: "a member applies nothing before its own disk has it"
        case .lagsWithoutLimit: "a learner keeps serving however far it falls behind"
        case .servesWithoutEcho: "a learner keeps clients whose pings do not reach the leader"
        case .waitsForSnapshots: "a leader reads its log for a learner only after its snapshot"
        case .ignoresBackpressure: "a leader queues a learner's whole history on its link"
        case .ignoresPartialMessages: "a member counts as silent while its long message arrives"
        case .writesWithoutWindow: "members accept their clients' writes without flow control"
        case .proposesAllForwarded: "a leader proposes all that a learner forwards, in one step"
        case .appliesBacklogAtOnce: "a learner applies a backlog of commits in one step"
        case .resumesSilently: "a leader does not ping its followers after a pause"
        case .purgesNeededLog: "a leader purges the log that a joining learner still needs"
        case .forgetsMoves: "a member resubmits the writes of a session that has moved"
        case .skipsSettling: "a member resubmits writes that its previous link has delivered"
        case .holdsWithoutLeader:
            "a member that is cut off holds its clients for as long as is safe"
        case .trustsNegotiatedTimeout:
            "a member holds a client beyond the bound of its logged timeout"
        case .handsOverBlindly: "a leader hands over without asking whether the voters are fit"
        case .drainsWithoutReplies: "a stopping member closes connections with writes in flight"
        case .dialsSilentMasters: "an observer waits long for a master that has not voted"
        case .keepsSessions: "a leader keeps the sessions although writes may be lost"
        case .forgetsLosses: "a leader keeps the sessions that its predecessor had yet to end"
        case .ignoresSnapshotList: "a learner installs a snapshot, and keeps its older member list"
        case .ignoresAnnouncedList:
            "a learner overlooks an uncommitted reconfiguration that a snapshot covers"
        case .holdsLocalWrites: "a member holds a local session that has writes in flight"
        case .forgetsLeaderList:
            "a member assumes that its last leader had the voters that its file has now"
        }
    }
}
