import AviaryCore
import AviaryStorage
import AviaryWire
import DequeModule
import NIOCore
import Zab

/// A machine of the ensemble. Its disk and clocks survive a crash, but its server process does not.
final class SimulatedMember {
    let index: Int
    let settings: ServerSettings
    var quorum: QuorumSettings
    let disk: SimulatedDisk
    /// The disk that holds the log: `disk` itself, unless the log has a separate disk.
    let logDisk: SimulatedDisk
    /// The membership stored on disk; nil means the initial membership.
    var membership: Membership?
    /// The running server; nil while the member is down.
    var server: LiveServer?
    /// Incremented at each start, so that events for an earlier process can be ignored.
    var life = 0
    /// The member does not start before this time.
    var downUntil: Int64 = 0
    var clock: SimulatedClock
    /// When the member's pause ends; nil if it is not paused.
    var pausedUntil: Int64?
    /// When the member's last step finishes, if steps take simulated time.
    var busyUntil: Int64 = 0
    /// The events that are queued while the member is paused or busy, in order.
    var backlog: Deque<SimulationEvent> = []
    var diskStalledUntil: Int64 = 0
    var diskFaultsUntil: Int64 = 0
    var diskSlowUntil: Int64 = 0
    /// The time that each operation takes until `diskSlowUntil`.
    var diskSlowness: Int64 = 0
    /// When the member last ran again after a pause.
    var resumedAt: Int64 = 0
    var diskFullUntil: Int64 = 0
    /// The disk has no room for an election's files, but the preallocated log still has some.
    var directoryFullUntil: Int64 = 0
    /// The time until which the link from the leader to this member is slow, and builds up a
    /// backlog.
    var linkSlowUntil: Int64 = 0
    var leaderContactAt: Int64 = 0
    var portBlockedUntil: Int64 = 0
    /// The commit point left in the lineage file after the member's files were damaged. Cleared at
    /// the next start.
    var damage: Zxid?
    var wasDamaged = false
    /// The times at which the entries of the log's unsynced batch were proposed, in milliseconds.
    var batchTimes: [Int64] = []
    /// Whether the damage changed the epoch files or the `recovering` marker.
    var hasOtherEpochs = false
    /// Whether the member has a restored disk or another ensemble's disk, and has not served since
    /// getting it.
    var hasOtherHistory = false
    /// A backup of the disk, and the checker's view of its contents.
    var backup: (image: SimulatedDisk.Image, replica: ReplicaModel, batchTimes: [Int64])?

    init(_ index: Int, _ knobs: Knobs, clock: SimulatedClock, diskSeed: UInt64) {
        self.index = index
        self.clock = clock
        settings = knobs.serverSettings(of: Knobs.id(of: index))
        quorum = knobs.quorumSettings(of: index)
        disk = SimulatedDisk(directory: "disk\(index + 1)", seed: diskSeed)
        logDisk =
            knobs.separateLogDisk
            ? SimulatedDisk(directory: "log\(index + 1)", seed: ~diskSeed) : disk
        for disk in disks { disk.reordersSectors = knobs.reordersSectors }
    }

    var disks: [SimulatedDisk] { logDisk === disk ? [disk] : [disk, logDisk] }

    /// The durable files of both disks.
    var image: SimulatedDisk.Image {
        get {
            SimulatedDisk.Image(files: disks.flatMap(\.image.files).sorted { $0.name < $1.name })
        }
        set {
            for each in disks {
                let files = newValue.files.filter {
                    each === (LogFile.isLog($0.name) ? logDisk : disk)
                }
                each.becomes(SimulatedDisk.Image(files: files))
            }
        }
    }

    func noteInBatch(_ proposal: Proposal) {
        var reader = JuteReader(proposal.bytes.readableBytesSpan)
        batchTimes.append((try? TxnHeader(from: &reader))?.time ?? 0)
    }

    func losePower() { for disk in disks { disk.crash() } }

    /// - Parameter operations: how many disk operations succeed before the power fails; nil means
    ///   it never fails.
    func failPower(after operations: Int?) {
        for disk in disks { disk.operationsLeft = operations }
    }

    func isStopped(at time: Int64) -> Bool { pausedUntil != nil || busyUntil > time }

    var id: ServerID { settings.server }
    var isVoter: Bool { quorum.membership.isVoter }
    var role: QuorumPeer.Role? { server?.core.role }

    func now(at time: Int64) -> Now {
        let monotonic = clock.monotonic(at: time)
        return Now(
            monotonicMilliseconds: monotonic / 1000,
            wallMilliseconds: (monotonic + clock.wallOffset) / 1000)
    }
}

/// A member's clocks, with their own offset and drift. In microseconds.
struct SimulatedClock {
    let offset: Int64
    var wallOffset: Int64
    /// The drift in parts per million; positive if the clock is fast.
    let drift: Int64

    func monotonic(at time: Int64) -> Int64 { offset + time + time * drift / 1_000_000 }

    /// The simulated time at which this clock reaches the given milliseconds, or slightly later.
    func time(of monotonicMilliseconds: Int64) -> Int64 {
        let wanted = monotonicMilliseconds &* 1000 - offset
        return wanted * 1_000_000 / (1_000_000 + drift) + 2
    }
}

/// A running server, with its driver's state.
final class LiveServer {
    let member: Int
    let life: Int
    var core: ServerCore
    var effects = StepEffects()

    // The log thread.
    var log: TransactionLog<SimulatedFiles>
    var store: SnapshotStore<SimulatedFiles>
    var orders: Deque<StepEffects.Disk> = []
    var isDiskBusy = false
    var executor = DiskExecutor()
    /// The last zxid that was acknowledged. Used to inject bugs; see `Sabotage`.
    var acknowledged = Zxid.zero
    var isStalled = false
    /// The delivery time of the most recently scheduled disk report.
    var lastReportAt: Int64 = 0
    /// A failure has left the in-memory state untrustworthy.
    var mustStop = false
    var state: MemberState
    /// Whether the server found the `recovering` file at startup. A crash may have prevented the
    /// file's removal.
    var hadRecoveringFile = false
    var hadTornMarker = false
    // The snapshot thread.
    var snapshots: Deque<TreeSnapshot> = []
    var isSnapshotBusy = false
    var snapshotEndsAt: Int64 = 0

    var timer: CoreTimer
    /// If steps take simulated time: the appended transactions whose processing time has not yet
    /// been added to the member's busy time.
    var unapplied: Deque<Proposal> = []

    // Links.
    var welcome = Welcome.parking
    /// When the quorum port opens, if its opening is delayed.
    var listensAt: Int64?
    /// Connections from learners, held open until this server leads.
    var parked: [Wire] = []
    /// The learner links that the core knows about.
    var learners: [Wire] = []
    var leader: Wire?
    /// Whether this server is itself a learner, and so can accept learner connections only as an
    /// `ObserverMaster`.
    var isMaster: Bool { leader != nil }
    var clients: [Wire] = []

    /// Whether the server has reported that it will not follow the leader.
    var isExcluded = false
    /// Whether it was ending all sessions when its current step began.
    var isEndingSessions = false

    // For the checkers: the tree's zxid when its digest was last compared.
    var seen = Zxid.none
    /// On a leader: the time of each session's last activity.
    var lastContact: [SessionID: Int64] = [:]
    /// When a learner last asked to resume each session, unless that was refused.
    var lastRevalidation: [SessionID: Int64] = [:]
    /// How long each session had been silent when this leader expired it, until that is proposed.
    var silenceAtExpiry: [SessionID: Int64] = [:]
    var leadsSince: Int64 = 0
    var roleSince: Int64 = 0
    /// When this server last stepped down as the leader.
    var ledUntil = Int64.min
    /// Whether this server has sent or received a leader's epoch since its role last changed.
    var hasMetLeader = false
    /// Sessions from earlier epochs whose clients have not connected to this leader or its
    /// learners.
    var inherited: Set<SessionID> = []
    /// Sessions that this server has proposed to close because they timed out.
    var expired: Set<SessionID> = []
    /// For an injected bug: the bytes that this server sends in place of each proposal.
    var corruptedProposals: [Zxid: ByteBuffer] = [:]
    /// On a learner: the sessions that were active since the last ping.
    var touched: [SessionID] = []

    enum Welcome {
        case parking
        case listening
        case refusing
    }

    init(
        _ member: SimulatedMember, core: consuming ServerCore, state: MemberState,
        log: consuming TransactionLog<SimulatedFiles>,
        store: consuming SnapshotStore<SimulatedFiles>
    ) {
        self.member = member.index
        life = member.life
        self.core = core
        self.state = state
        self.log = log
        self.store = store
        let tick = member.settings.tickTimeMilliseconds
        timer = CoreTimer(tolerance: min(tick / 4, 500), grace: max(1, min(tick / 10, 200)))
    }

    var last: Zxid { core.tree.lastProcessedZxid }

    /// Records a session's activity, at the leader or at a learner that will report it.
    func touch(_ session: SessionID, at now: Int64) {
        if core.role == .leading {
            lastContact[session] = now
        } else if !touched.contains(session) {
            touched.append(session)
        }
    }
}
