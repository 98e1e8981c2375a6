import AviaryWire
import DequeModule

/// The checker's view of one member's log, disk and tree.
struct Replica {
    /// The end of the log, including unsynced entries.
    var log = Ledger.Place.start
    /// The end of the durable log.
    var durable = Ledger.Place.start
    /// The end of the tree.
    var tree = Ledger.Place.start
    /// In the log and not in the tree, with the zxids under which the server has them.
    var pending: Deque<(zxid: Zxid, place: Ledger.Place)> = []
    /// The end of the snapshot that its leader has sent, and the zxid that it was sent with.
    var received = (zxid: Zxid.zero, place: Ledger.Place.start)
    /// That snapshot is being installed, and may or may not have replaced the disk's contents.
    var isReplacing = false
    /// Everything up to here is known to the server to be committed.
    var known = Ledger.Place.start
    /// It has not served since it began, or since its files were changed.
    var isRecovering = true
    /// It has not served since it got an empty disk.
    var wasEmptied = false
    /// What its files held when it found them damaged; nil once it has served again.
    var damagedLog: Ledger.Place?
    /// When it first started without data; nil once it has served.
    var emptySince: Int64?
    /// How often the history had forked when it last began to serve.
    var forksSeen = 0
    /// The epoch of the restore that its history begins with; 0 if there was none. A restore begins another
    /// history, even with the same transactions.
    var restoredAt: Int64 = 0
    /// Whether it treats its tree as committed.
    var isServing = false
    /// The epoch that it leads, from synchronization on.
    var epoch: UInt32?

    init() {}

    /// A member that starts.
    init(at place: Ledger.Place) {
        log = place
        durable = place
        tree = place
    }
}
