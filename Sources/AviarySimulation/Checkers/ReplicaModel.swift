import AviaryWire
import DequeModule

/// The checker's view of one member's log, disk and tree.
struct ReplicaModel {
    /// The end of the log, including unsynced entries.
    var log = Ledger.Place.start
    /// The end of the durable log.
    var durable = Ledger.Place.start
    /// The last transaction applied to the tree.
    var tree = Ledger.Place.start
    /// Logged but unapplied transactions, each with its zxid on this server.
    var pending: Deque<(zxid: Zxid, place: Ledger.Place)> = []
    /// The announced zxid and the actual end of the snapshot that this member received from its
    /// leader.
    var received = (zxid: Zxid.zero, place: Ledger.Place.start)
    /// Whether the received snapshot is being installed. It may or may not have replaced the disk's
    /// contents yet.
    var isReplacing = false
    /// The end of the history that the server knows to be committed.
    var known = Ledger.Place.start
    /// Whether the member has not served since the run began, or since its files were changed.
    var isRecovering = true
    /// Whether the member has not served since it got an empty disk.
    var wasEmptied = false
    /// On a leader: the members that have acknowledged its history in this epoch.
    var acknowledgers: Set<Int> = []
    /// Those of them that counted for its history before their disks were replaced.
    var formerSupporters: Set<Int> = []
    /// The end of the member's log when it found its files damaged; nil once it has served again.
    var damagedLog: Ledger.Place?
    /// When the member first started without data; nil once it has served.
    var emptySince: Int64?
    /// How often the history had forked when the member last began to serve.
    var forksSeen = 0
    /// The epoch of the restore with which this member's history begins; 0 if there was none. A
    /// restore begins a new history, even if it contains the same transactions.
    var restoredAt: Int64 = 0
    /// Whether the member treats its tree as committed.
    var isServing = false
    /// The epoch that the member leads, from synchronization on.
    var epoch: UInt32?

    init() {}

    /// The state of a member that starts with its log, disk and tree all ending at `place`.
    init(at place: Ledger.Place) {
        log = place
        durable = place
        tree = place
    }
}
