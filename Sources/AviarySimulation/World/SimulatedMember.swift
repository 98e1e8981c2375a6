import AviaryCore
import AviaryStorage
import AviaryWire
import DequeModule
import NIOCore
import Zab

/// A machine of the ensemble: its disk and its clocks outlive a crash, the server on it does not.
final class SimulatedMember {
    let index: Int
    let settings: ServerSettings
    let quorum: QuorumSettings
    let disk: SimulatedDisk
    /// The same as `disk`, unless the log has one of its own.
    let logDisk: SimulatedDisk
    /// The membership on its disk; nil for the initial one.
    var membership: Membership?
    /// Nil while it is down.
    var server: LiveServer?
    /// Incremented at each start, so that events for an earlier process can be ignored.
    var life = 0
    var clock: SimulatedClock
    /// It does not run until then.
    var pausedUntil: Int64?
    /// The events that are queued while it is paused, in order.
    var backlog: [Happening] = []
    var diskStalledUntil: Int64 = 0
    var diskFaultsUntil: Int64 = 0
    var diskSlowUntil: Int64 = 0
    var diskFullUntil: Int64 = 0
    /// Until when its link from the leader builds up a backlog.
    var linkSlowUntil: Int64 = 0
    var heardLeaderAt: Int64 = 0
    var portBlockedUntil: Int64 = 0
    /// Set from damage to its files until the next start: the commit point that its lineage file
    /// still has.
    var damage: Zxid?
    var wasDamaged = false
    /// Whether the damage was to its epochs, or to what marks it as recovering.
    var hasOtherEpochs = false
    /// Whether its disk is another ensemble's, or a restored one, and it has not served with it.
    var hasOtherHistory = false
    /// A copy of the disk, and what was on it.
    var backup: (image: SimulatedDisk.Image, replica: Replica)?

    init(_ index: Int, _ knobs: Knobs, clock: SimulatedClock, diskSeed: UInt64) {
        self.index = index
        self.clock = clock
        settings = knobs.serverSettings(of: Knobs.id(of: index))
        quorum = knobs.quorumSettings(of: index)
        disk = SimulatedDisk(directory: "disk\(index + 1)", seed: diskSeed)
        logDisk =
            knobs.separateLogDisk
            ? SimulatedDisk(directory: "log\(index + 1)", seed: ~diskSeed) : disk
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

    func losePower() { for disk in disks { disk.crash() } }

    /// - Parameter operations: after how many the power fails; nil: never.
    func failPower(after operations: Int?) {
        for disk in disks { disk.operationsLeft = operations }
    }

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

    /// The first time, or one soon after it, at which the clock shows so many milliseconds.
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
    /// The last zxid that was appended but not flushed.
    var unflushed: Zxid?
    /// For sabotage: the last zxid that was acknowledged.
    var acknowledged = Zxid.zero
    var isStalled = false
    /// When the last disk report so far will have reached the core.
    var toldUntil: Int64 = 0
    /// A failure has left the in-memory state untrustworthy.
    var mustStop = false
    var state: MemberState
    /// Whether it found the file `recovering`, which a crash may have kept it from removing.
    var hadRecoveringFile = false
    // The snapshot thread.
    var snapshots: Deque<TreeSnapshot> = []
    var isSnapshotBusy = false

    // The timer.
    var timerAt = Int64.max
    var timerDue: Int64 = 0
    /// The last deadline was extended because the timer fired late.
    var hasWaited = false

    // Links.
    var welcome = Welcome.parking
    /// When its port opens, if that is late.
    var listensAt: Int64?
    /// Learners that wait for this server to lead.
    var parked: [Wire] = []
    /// The learner links that the core knows about.
    var learners: [Wire] = []
    var leader: Wire?
    /// Whether only observers may connect; see `ObserverMaster`.
    var isMaster: Bool { leader != nil }
    var clients: [Wire] = []

    /// It has said that it will not follow the leader.
    var isExcluded = false

    // What the checkers know.
    /// Where the tree was when it was last compared.
    var seen = Zxid.none
    /// When sessions were last heard, at a leader.
    var heard: [SessionID: Int64] = [:]
    var leadsSince: Int64 = 0
    /// Sessions from earlier epochs whose clients have not connected to this leader or its
    /// learners.
    var inherited: Set<SessionID> = []
    /// Sessions that it has proposed to close because they timed out.
    var expired: Set<SessionID> = []
    /// For sabotage: the bytes that it sends in place of each proposal.
    var mistakes: [Zxid: ByteBuffer] = [:]
    /// The sessions that were heard since the last ping, at a learner.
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
    }

    var last: Zxid { core.tree.lastProcessedZxid }

    /// Records a session's activity, at the leader or at a learner that will report it.
    func hear(_ session: SessionID, at now: Int64) {
        if core.role == .leading {
            heard[session] = now
        } else if !touched.contains(session) {
            touched.append(session)
        }
    }
}
