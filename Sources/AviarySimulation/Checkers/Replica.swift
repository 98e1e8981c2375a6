import AviaryWire
import DequeModule

/// What a member has of the history, as the checker knows it.
struct Replica {
    /// The end of the log, with what is not synced.
    var log = Ledger.Place.start
    /// The end of what would outlive a crash.
    var durable = Ledger.Place.start
    /// The end of the tree.
    var tree = Ledger.Place.start
    /// In the log and not in the tree, with the zxids under which the server has them.
    var pending: Deque<(zxid: Zxid, place: Ledger.Place)> = []
    /// The end of the snapshot that its leader has sent, and the zxid that this goes by.
    var received = (zxid: Zxid.zero, place: Ledger.Place.start)
    /// That snapshot may have replaced everything, or not.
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
    /// How many histories had been given up when it last began to serve.
    var forksSeen = 0
    /// The epoch of the restore that its history begins with; 0 if there was none. A restore begins another
    /// history, even with the same transactions.
    var restoredAt: Int64 = 0
    /// Whether it takes what is in its tree to be committed.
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
