import AviaryCore
import AviaryWire
import Zab

/// The ensemble's size, delays and fault rates. They are randomized for each seed, so that
/// situations that are rare with the default settings are common in some runs. Times are in
/// microseconds, unless a name says ticks.
package struct Knobs: Sendable {
    var voters: Int
    var observers: Int
    var clients: Int
    var tick: Int64
    var initLimit: Int64
    var syncLimit: Int64
    var historyLimit: Int
    /// The size of a batch of transactions sent to synchronize a learner. The in-memory history is
    /// limited to four times this size.
    var batchBytes = 2 << 20
    var writeWindowBytes = 2 << 20
    var learnerWindowBytes = 4 << 20
    /// See `ServerSettings.maximumRunBytes`. With 1, each transaction travels alone.
    var runBytes = 1
    /// Whether members have `acl.inherit`, and clients create some nodes with other ACLs.
    var inheritsACLs = false
    /// Whether clients are administrators, and change the ensemble's settings.
    var changesSettings = false
    /// How far the members have come with a session secret: 0 without one, 1 to 3 on the way to
    /// `accept`, `issue` and `require`, and 4 once all require it. Clients then try each other's sessions.
    var secretStage = 0
    /// Whether the run tests overload: capacity is limited, and only individual learners fail.
    /// Clients send large values in bursts, and any election is a violation.
    var hasOnlyLoad = false
    /// The bandwidth between two members, in each direction; 0 for no limit.
    var linkBytesPerSecond = 0
    /// With limited bandwidth: the size of a send queue, beyond which its link is closed.
    var linkQueueBytes = 60_000
    /// The time to apply a transaction, per byte.
    var leaderMicrosecondsPerByte = 0
    var learnerMicrosecondsPerByte = 0
    /// The time that a snapshot takes in addition to its disk operations.
    var snapshotMicroseconds = 0
    /// Whether the last client only pings, as the holder of a lock does.
    var hasIdleClient = false
    var snapCount: Int
    var snapshotsKept: Int
    var readsLog: Bool
    var prefersSnapshots: Bool
    /// Whether a learner that is behind always gets a snapshot.
    var forceSnapshotSync = false
    var leaderServes: Bool
    var preallocateBytes: Int
    var logSizeLimitBytes: Int
    var maximumFrameLength: Int
    var maximumReplyBatchBytes: Int
    var globalOutstandingLimit: Int
    var snapshotPieceBytes: Int
    var linkDelay: Int
    /// One in this many socket reads is late, and returns several writes at once.
    var busyReaders: Int
    /// Whether members read one message of a link at a time, and their disks do one operation at a time.
    /// A search can then put a fault between any two.
    var takesSingleSteps = false
    var diskDelay: Int
    /// Parts per million that a member's clock may be off.
    var clockDrift: Int
    var thinkTime: Int
    /// The requests that a client may have in flight.
    var pipelineDepth: Int
    var sessionTicks: Int
    var faultTicks: Int
    /// The minimum time for which clients keep writing after the faults. Only a scenario sets it.
    var calmTicks = 0
    /// The maximum time between two faults.
    var faultGap: Int
    /// The maximum duration of a fault.
    var faultLength: Int
    /// Whether the only faults are crashes.
    var crashesOnly: Bool
    var diskFaults: Bool
    var maximumNotificationTicks: Int64
    var grouping: Grouping
    var localSessions: Bool
    var localSessionsUpgrading: Bool
    var readOnlyMode: Bool
    /// The zxid counter at which an epoch is exhausted, so that the leader must step down.
    var endOfEpoch: UInt32
    /// Whether learners forward invalid client requests to the leader, as Apache learners do.
    var hasForeignRequests: Bool
    /// The behaviours of Apache's servers that all members imitate.
    var habits: Set<ApacheHabit> = []
    /// Whether a process may die while its machine stays up, so that its unsynced writes survive.
    var killsProcesses = false
    /// Whether disks may be emptied, rolled back, or swapped for another ensemble's.
    var losesDisks = false
    /// Whether only the first member starts with data, as when a standalone server is expanded into
    /// an ensemble.
    var grows = false
    /// Whether clients reconfigure the ensemble.
    var reconfigures = false
    /// If false, only a scenario's script reconfigures.
    var reconfiguresAtRandom = true
    /// Whether an operator adds the last voter to the other members' files, or removes it from
    /// them, one file at a time.
    var addsVoterByHand = false
    var removesVoterByHand = false
    var editsLists: Bool { (addsVoterByHand || removesVoterByHand) && voters > 1 }
    /// Whether the sectors of an unsynced write reach the disk in any order.
    var reordersSectors = false
    /// Whether every second client is slow to read its replies.
    var hasSlowClients = false
    /// The rate limit of a tenant that owns the sequential nodes; 0 for no tenant.
    var tenantRequestsPerSecond = 0
    /// 0 for no limit.
    var memoryLimitBytes = 0
    var holdsConnections = true
    /// Whether the only faults are short ones, one at a time. A disconnect is then a violation.
    var hasOnlyHiccups = false
    /// Whether clients number their requests from 1 on each connection, as kazoo does.
    var reusesXids = false
    /// Whether clients soon give up a silent server, which does not notice that.
    var hasImpatientClients = false
    /// Whether a client asks for another session timeout on each connection.
    var variesTimeouts = false
    /// Whether a member that is down leaves its clients' connection attempts unanswered.
    var hasSilentMachines = false
    /// Whether random faults may be of the second tier: rolled-back disks, foreign disks, and a
    /// majority that loses its data.
    var breaksAssumptions = true
    /// When the clients start. Until then the ensemble has no transaction.
    var firstClientAt = 0
    /// Whether observers connect to followers instead of the leader.
    var observerMasters = false
    /// Whether timeouts, links and disks have realistic timings. If so, the timing guarantees are
    /// checked during faults.
    var realTimeouts = false
    var separateLogDisk = false
    /// Whether files may have bits flipped, be truncated, or be deleted.
    var damagesFiles = false
    /// Whether every second client sends mostly syncs, to test how a deposed leader answers them. A
    /// sync queued behind a write would not test this, because that leader cannot commit the write.
    var syncsOften = false
    var foundsWithAllVoters = false
    /// Whether `joinOnly` is set on those members that are not needed to bootstrap the ensemble.
    var joinsOnly = false
    var transfersLeader = false
    /// Whether the first two voters have a higher priority.
    var hasPriorities = false
    /// Whether members are also stopped in order.
    var drains = false
    var retainsHistory = false
    /// Whether the members support ClickHouse Keeper's extensions, and the clients use them.
    var keeperExtensions = false
    /// Whether real clients connect, in place of `SimulatedClient`s.
    var hasExternalClients = false
    /// Observer masters need fixed roles, so they are off with reconfiguration.
    var hasObserverMasters: Bool { observerMasters && !reconfigures }
    /// The longest transaction that a server reads. Only scenarios lower this limit.
    var maximumTransactionBytes = QuorumPacketDecoder.defaultMaximumLength
    /// How many ephemerals a client makes before it closes its session; 0 for no particular number.
    /// Only a scenario sets it.
    var ephemeralsPerSession = 0

    /// How votes are counted.
    enum Grouping: String, CaseIterable {
        case majority
        /// One group, whose voters have different weights.
        case weights
        /// Several groups.
        case groups
    }

    init(_ random: inout SeededRandom) {
        func pick<Value>(_ values: [Value]) -> Value { values[random.below(values.count)] }
        voters = pick([3, 3, 3, 3, 5, 5, 7])
        observers = pick([0, 0, 1, 2])
        clients = pick([2, 3, 5])
        tick = pick([20_000, 50_000, 100_000, 500_000])
        initLimit = pick([5, 10])
        syncLimit = pick([2, 4])
        historyLimit = pick([2, 3, 10, 100])
        snapCount = pick([2, 4, 10, 40, 1000])
        snapshotsKept = pick([1, 2, 3, 0])
        readsLog = pick([true, false])
        prefersSnapshots = pick([true, false])
        leaderServes = pick([true, true, true, false])
        preallocateBytes = pick([0, 0, 5000])
        logSizeLimitBytes = pick([0, 0, 300, 2000])
        maximumFrameLength = pick([400, 4000, 0xf_ffff])
        maximumReplyBatchBytes = pick([1, 300, 1 << 20])
        globalOutstandingLimit = pick([1, 3, 1000])
        snapshotPieceBytes = pick([1, 200, 4096])
        linkDelay = pick([300, 3000, Int(tick / 4)])
        diskDelay = pick([200, 3000, Int(tick / 3)])
        clockDrift = pick([0, 1000, 50_000])
        thinkTime = pick([Int(tick / 20), Int(tick / 4), Int(tick)])
        pipelineDepth = pick([1, 3, 8])
        sessionTicks = pick([4, 8, 16])
        faultTicks = pick([60, 120])
        faultGap = Int(tick) * pick([2, 6, 20])
        faultLength = Int(tick) * pick([2, 8, 20])
        crashesOnly = pick([false, false, false, true])
        diskFaults = pick([false, false, true])
        maximumNotificationTicks = pick([2, 8])
        grouping = pick([.majority, .majority, .majority, .weights, .groups])
        localSessions = pick([false, false, false, true])
        localSessionsUpgrading = pick([false, true])
        readOnlyMode = pick([false, true])
        endOfEpoch = pick([.max, .max, .max, 100, 30])
        hasForeignRequests = pick([false, false, true])
        busyReaders = pick([2, 10, 1000])
    }

    /// Randomly enables features that only some runs have. A separate random generator is used, so
    /// that the seed's other knobs do not change.
    mutating func drawRare(_ random: inout SeededRandom) {
        if random.below(4) == 0 {
            habits = Set(ApacheHabit.drawn.filter { _ in random.below(2) == 0 })
        }
        killsProcesses = random.below(4) == 0
        losesDisks = random.below(4) == 0
        grows = random.below(8) == 0
        // The checker can track reconfigurations only with majority quorums.
        reconfigures = random.below(4) == 0 && grouping == .majority && !grows
        observerMasters =
            random.below(3) == 0 && observers > 0 && !reconfigures && habits.isEmpty
    }

    /// Randomizes the deployment settings. A scenario uses only those that it sets explicitly.
    mutating func drawDeployment(_ random: inout SeededRandom) {
        separateLogDisk = random.below(2) == 0
        damagesFiles = random.below(3) == 0 && !grows && habits.isEmpty
        // Avoid snapshots, because a snapshot hides damage to the logs that precede it.
        if damagesFiles, random.below(2) == 0 { (snapCount, logSizeLimitBytes) = (100_000, 0) }
        syncsOften = random.below(3) == 0
        foundsWithAllVoters = random.below(2) == 0
        joinsOnly = random.below(4) == 0
        transfersLeader = random.below(4) == 0
        guard random.below(3) == 0 else { return }
        useRealTimeouts(tick: [500_000, 2_000_000, 3_000_000][random.below(3)])
        initLimit = [5, 10][random.below(2)]
        syncLimit = tick > 500_000 && random.below(3) == 0 ? 2 : 5
    }

    /// Seeds below this one never enable Keeper's extensions, so that existing regression seeds
    /// still produce the same runs.
    static let firstSeedWithExtensions: UInt64 = 100_000_000

    /// Draws byte limits, some of them small enough for a simulation's few writes to reach.
    mutating func drawLimits(_ random: inout SeededRandom) {
        batchBytes = [1000, 3000, 2 << 20][random.below(3)]
        writeWindowBytes = [50, 2 << 20][random.below(2)]
        learnerWindowBytes = [50, 4 << 20][random.below(2)]
        hasIdleClient = realTimeouts && clients > 2 && random.below(2) == 0
        // Use a session timeout short enough to expire before `syncLimit` closes a learner's link.
        if hasIdleClient, tick > 500_000 { sessionTicks = 3 }
        snapshotMicroseconds = realTimeouts && random.below(3) > 0 ? 20_000_000 : 0
        guard random.below(10) == 0 else { return }
        useOnlyLoad()
        switch random.below(4) {
        // Sending one large value takes longer than `leaderTimeout`.
        case 0: linkBytesPerSecond = Self.largeValueBytes / 2
        // A restarted learner has missed more data than fits into a send queue.
        case 1: linkBytesPerSecond = 5 * Self.largeValueBytes
        // The leader is slow, and the followers do not limit their outstanding writes, just as
        // Apache followers do not.
        case 2:
            (leaderMicrosecondsPerByte, pipelineDepth) = (20, 40)
            (writeWindowBytes, learnerWindowBytes, leaderServes) = (2 << 20, 10_000, false)
        // The learners are slow, and no member limits its outstanding writes.
        default:
            (learnerMicrosecondsPerByte, pipelineDepth) = (20, 12)
            (writeWindowBytes, learnerWindowBytes) = (2 << 20, 4 << 20)
        }
    }

    /// Draws the ways in which real sites differ from a test bench.
    mutating func drawSite(_ random: inout SeededRandom) {
        func pick<Value>(_ values: Value...) -> Value { values[random.below(values.count)] }
        reordersSectors = random.below(4) == 0
        if realTimeouts, random.below(3) == 0 {
            (linkDelay, diskDelay) = (pick(3000, 40_000), pick(10_000, 30_000))
        }
        if hasOnlyLoad {
            (snapshotsKept, sessionTicks) = (pick(1, 3), pick(2, 6, 16))
            if random.below(2) == 0 { (snapCount, snapshotMicroseconds) = (4, 0) }
            return
        }
        if random.below(5) == 0 { voters = pick(2, 4, 4, 6) }
        guard random.below(4) == 0, voters > 2, grouping == .majority,
            !(reconfigures || grows || losesDisks || damagesFiles || observerMasters)
        else { return }
        (addsVoterByHand, removesVoterByHand) = pick((true, false), (false, true))
    }

    /// Draws the limits that make clients wait, or refuse their writes.
    mutating func drawBudgets(_ random: inout SeededRandom) {
        hasSlowClients = random.below(3) == 0
        if random.below(4) == 0, !hasOnlyLoad { tenantRequestsPerSecond = 1 + random.below(20) }
        // Small enough for the tree to fill up, or for large values to fill the buffers.
        if random.below(4) == 0 {
            memoryLimitBytes = hasOnlyLoad ? 100_000 : 30_000 + random.below(30_000)
        }
    }

    /// Draws what matters to connections that are held through an election.
    mutating func drawHolding(_ random: inout SeededRandom) {
        reusesXids = random.below(3) == 0
        holdsConnections = random.below(8) > 0
        if hasOnlyLoad { return }
        if random.below(12) == 0 { return useOnlyHiccups() }
        hasImpatientClients = !realTimeouts && random.below(2) == 0
        // Sessions that outlast most faults, and so are held through them.
        if random.below(3) == 0, !realTimeouts { (sessionTicks, historyLimit) = (60, 100) }
    }

    /// Draws how clients differ, and the tier of faults.
    mutating func drawClients(_ random: inout SeededRandom) {
        variesTimeouts = random.below(2) == 0
        hasSilentMachines = realTimeouts && !hasOnlyLoad && random.below(3) == 0
        breaksAssumptions = random.below(3) == 0
    }

    /// Draws the settings and habits of an operator.
    mutating func drawMaintenance(_ random: inout SeededRandom) {
        retainsHistory = random.below(3) == 0
        hasPriorities = random.below(3) > 0
        drains = random.below(3) > 0
    }

    mutating func drawRuns(_ random: inout SeededRandom) {
        runBytes = [1, 300, 60 << 10, 60 << 10][random.below(4)]
    }

    /// Every seventh seed has the keys that keep applications apart.
    mutating func drawIsolation(seed: UInt64) {
        guard seed % 7 == 0 else { return }
        inheritsACLs = true
        changesSettings = seed % 14 == 7
        secretStage = 1 + Int(seed / 14 % 4)
    }

    /// The longest session timeout, as a multiple of `sessionTicks`.
    var timeoutSpread: Int { variesTimeouts ? 4 : 1 }

    /// Sets up a site with sessions of 30 s, whose log reaches back further than any fault.
    mutating func useOnlyHiccups() {
        useRealTimeouts(tick: 2_000_000)
        (hasOnlyHiccups, holdsConnections, sessionTicks, thinkTime) = (true, true, 15, 200_000)
        (voters, grouping, habits, hasForeignRequests) = (voters < 5 ? 3 : 5, .majority, [], false)
        (grows, reconfigures, joinsOnly, addsVoterByHand, removesVoterByHand) = (
            false, false, false, false, false
        )
        (losesDisks, damagesFiles, diskFaults, reordersSectors) = (false, false, false, false)
        (leaderServes, readOnlyMode) = (true, false)
        (readsLog, batchBytes, snapCount, logSizeLimitBytes) = (true, 2 << 20, 100_000, 0)
    }

    /// The size of a large value. It exceeds the size of the small requests that `RequestThrottle`
    /// always admits from an idle connection.
    static let largeValueBytes = 5000

    /// Sets up an overload test: three voters with realistic timeouts, and byte limits low enough
    /// for a few large values to reach.
    mutating func useOnlyLoad() {
        useRealTimeouts(tick: 3_000_000)
        hasOnlyLoad = true
        (voters, observers, grouping, clients) = (3, 0, .majority, 3)
        (habits, hasForeignRequests, localSessions, leaderServes) = ([], false, false, true)
        (grows, reconfigures, observerMasters, joinsOnly) = (false, false, false, false)
        (losesDisks, damagesFiles, diskFaults, hasIdleClient) = (true, false, false, false)
        (readsLog, snapshotsKept, snapCount, snapshotPieceBytes) = (true, 0, 100, 4096)
        (maximumFrameLength, globalOutstandingLimit, pipelineDepth) = (0xf_ffff, 1000, 8)
        (batchBytes, writeWindowBytes, learnerWindowBytes) = (Self.largeValueBytes, 1000, 2000)
        (sessionTicks, faultTicks, faultLength) = (16, 20, 20_000_000)
    }

    /// Three voters that accept whatever a real client may send.
    mutating func useDefaults(externalClients: Int) {
        useRealTimeouts(tick: 500_000)
        (voters, observers, grouping) = (SimulatedEnsemble.size, 0, .majority)
        (clients, hasExternalClients) = (externalClients, true)
        (leaderServes, localSessions, hasForeignRequests) = (true, false, false)
        (maximumFrameLength, globalOutstandingLimit) = (0xf_ffff, 1000)
        (snapCount, snapshotPieceBytes) = (max(snapCount, 40), 4096)
        (faultTicks, faultLength) = (0, 3_000_000)
    }

    mutating func useRealTimeouts(tick: Int64) {
        realTimeouts = true
        habits.remove(.listensLate)
        self.tick = tick
        (initLimit, syncLimit) = (10, 5)
        linkDelay = min(linkDelay, 3000)
        diskDelay = min(diskDelay, 3000)
        thinkTime = 1_000_000
        faultTicks = Int(80_000_000 / tick)
        faultGap = 16_000_000
        faultLength = 40_000_000
        endOfEpoch = .max
    }

    var tickMilliseconds: Int64 {
        get { tick / 1000 }
        set { tick = newValue * 1000 }
    }
    var members: Int { voters + observers }
    /// The shortest session timeout.
    var sessionTimeout: Int64 { tickMilliseconds * 1000 * Int64(sessionTicks) }
    /// How long an ensemble without faults may take to serve again, in microseconds.
    var recoveryLimit: Int64 {
        (6 * (initLimit + syncLimit) + 4 * maximumNotificationTicks + 4 * Int64(sessionTicks))
            * tick
    }
}
