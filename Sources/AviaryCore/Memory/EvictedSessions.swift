import AviaryWire

/// The sessions whose connections this member has closed for their watches.
///
/// A client sets its watches again when it resumes. If every member took it back only to close it
/// again, it could do no work, but each resume would renew its session and so its locks.
struct EvictedSessions: Sendable {
    private struct Entry: Sendable {
        /// The room that the session needs.
        var bytes: Int
        /// `MeasuredMemory.overheadBytes` when it was last taken back.
        var overheadBytes: Int?
        let lapsesAt: Int64
    }

    /// A session that outlives this many timeouts is being served, and may have other watches by now.
    private static let timeoutsKept: Int64 = 10

    private var entries: [SessionID: Entry] = [:]

    /// The room that a session needs; nil if it was not evicted.
    subscript(id: SessionID) -> Int? { entries[id]?.bytes }

    mutating func insert(_ holder: MemoryHolders.Holder, _ measured: MeasuredMemory, at now: Now) {
        let (id, watchBytes) = (holder.session, holder.watchBytes)
        var bytes = watchBytes
        if let former = entries[id], let overheadBytes = former.overheadBytes {
            // It seemed to fit, and did not. So it is charged with what the estimates have missed since,
            // and needs more each time, which ends the loop.
            let missed = min(max(0, measured.overheadBytes - overheadBytes), watchBytes)
            bytes = max(former.bytes, watchBytes + missed) + measured.thresholds.notable
        }

        let keptMilliseconds = Self.timeoutsKept * Int64(holder.timeoutMilliseconds)
        entries[id] = Entry(bytes: bytes, lapsesAt: now.monotonicMilliseconds + keptMilliseconds)
    }

    mutating func noteReturn(of id: SessionID, _ measured: MeasuredMemory) {
        entries[id]?.overheadBytes = measured.overheadBytes
    }

    mutating func removeLapsed(at now: Now) {
        if entries.isEmpty { return }
        entries = entries.filter { $0.value.lapsesAt > now.monotonicMilliseconds }
    }
}
