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
    /// Who the members are, as its disk has it; nil: as in the beginning.
    var membership: Membership?
    /// Nil while it is down.
    var server: LiveServer?
    /// Goes up with each start, so that what belongs to an earlier life is told apart.
    var life = 0
    var clock: SimulatedClock
    /// It does not run until then.
    var pausedUntil: Int64?
    /// What is to happen to it when it runs again, in order.
    var backlog: [Happening] = []
    var diskStalledUntil: Int64 = 0
    var diskFaultsUntil: Int64 = 0
    var diskSlowUntil: Int64 = 0
    var diskFullUntil: Int64 = 0
    /// What its leader sends arrives later and later.
    var linkSlowUntil: Int64 = 0
    var heardLeaderAt: Int64 = 0
    var portBlockedUntil: Int64 = 0
    /// Set from damage to its files until the next start: what its lineage still says to be committed.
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

/// A member's clocks: neither right nor as fast as another's. In microseconds.
struct SimulatedClock {
    let offset: Int64
    var wallOffset: Int64
    /// Parts per million that it is too fast.
    let drift: Int64

    func monotonic(at time: Int64) -> Int64 { offset + time + time * drift / 1_000_000 }

    /// The first time, or one soon after it, at which the clock shows so many milliseconds.
    func time(of monotonicMilliseconds: Int64) -> Int64 {
        let wanted = monotonicMilliseconds &* 1000 - offset
        return wanted * 1_000_000 / (1_000_000 + drift) + 2
    }
}

/// A server that runs, with what a driver keeps for it.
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
    /// The last that was appended to the log and not flushed.
    var unflushed: Zxid?
    /// For sabotage: the last that was acknowledged.
    var acknowledged = Zxid.zero
    var isStalled = false
    /// When the core has been told of all that the disk did so far.
    var toldUntil: Int64 = 0
    /// Something failed after which what is in memory is not to be trusted.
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
    /// The last deadline was given more time.
    var hasWaited = false

    // Links.
    var welcome = Welcome.parking
    /// When its port opens, if that is late.
    var listensAt: Int64?
    /// Learners that wait for this server to lead.
    var parked: [Wire] = []
    /// Those that the core knows, and the one to the leader.
    var learners: [Wire] = []
    var leader: Wire?
    /// Whether only observers may come; see `ObserverMaster`.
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
    /// Sessions from earlier epochs whose clients have not come to this leader or its learners.
    var inherited: Set<SessionID> = []
    /// Sessions whose end it has proposed because nothing was heard of them.
    var expired: Set<SessionID> = []
    /// For sabotage: what it says in place of what it has proposed.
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

    /// A session's client was heard: by its leader, or by a learner that will say so.
    func hear(_ session: SessionID, at now: Int64) {
        if core.role == .leading {
            heard[session] = now
        } else if !touched.contains(session) {
            touched.append(session)
        }
    }
}
