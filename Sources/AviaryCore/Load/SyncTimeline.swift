import AviaryWire
import DequeModule

/// The recent long syncs of the log, for telling a wait for the disk from a wait for the quorum.
struct SyncTimeline: Sendable {
    private static let minimumMilliseconds: Int64 = 5
    private static let capacity = 16

    /// Each covers the transactions after a zxid.
    private var syncs = Deque<(after: Zxid, start: Int64, end: Int64)>(minimumCapacity: capacity)
    private var appended = Zxid.zero
    private var persisted = Zxid.zero
    private var busySince: Int64?

    @inline(__always)
    mutating func noteAppended(_ zxid: Zxid, at time: Int64) {
        appended = zxid
        if busySince == nil { busySince = time }
    }

    mutating func notePersisted(_ zxid: Zxid, at time: Int64) {
        if let busySince, time - busySince >= Self.minimumMilliseconds {
            if syncs.count == Self.capacity { syncs.removeFirst() }
            syncs.append((after: persisted, start: busySince, end: time))
        }
        persisted = zxid
        busySince = zxid < appended ? time : nil
    }

    func isDurable(_ zxid: Zxid) -> Bool { zxid <= persisted }

    /// How long a transaction has waited for the disk between two times. Only two syncs can delay
    /// it: its own, and the one that was running when it was appended.
    func wait(of zxid: Zxid, from start: Int64, to end: Int64) -> Int64 {
        var (last, previous): (Int64, Int64) = (0, 0)
        for sync in syncs where sync.after < zxid {
            (previous, last) = (last, max(0, sync.end - max(start, sync.start)))
        }
        if let busySince, persisted < zxid {
            (previous, last) = (last, end - max(start, busySince))
        }
        return last + previous
    }
}
