/// The remedies for a shortage of memory. They are chosen the mildest first, and only until they free enough.
package struct MemoryRemedies: Sendable {
    typealias Holder = MemoryHolders.Holder

    /// A connection is far above its fair share with this many times the others' average.
    private static let unfairFactor = 4

    /// Whether snapshots are written at full speed.
    package private(set) var hurriesSnapshots = false
    /// Whether the driver must return free pages to the system.
    package private(set) var trims = false
    /// The readers whose old trees the driver must take away.
    package private(set) var endedReaders: [OldTree.Reader] = []
    /// The bytes of departed clients' watches to remove ahead of schedule.
    private(set) var sweptBytes = 0
    private(set) var closed: [(holder: Holder, end: ConnectionEnd)] = []
    /// What these remedies will free, with earlier ones that have yet to take effect.
    private(set) var freedBytes = 0

    init() {}

    init(_ measured: MeasuredMemory, holders listHolders: () -> MemoryHolders) {
        // Writes can copy a tree within a second, so it would be too late to hurry in the shortage.
        hurriesSnapshots = measured.spareBytes() < measured.use.tree
        trims = measured.needsTrim
        guard measured.isShort else { return }

        // Memory that is on its way out must not cost another client its connection. It has to go
        // faster than new watches come, which is one step for each measurement.
        let holders = listHolders()
        freedBytes = holders.leavingBytes + measured.use.oldTreesByReader[.ending, default: 0]
        sweptBytes = 2 * measured.thresholds.step

        // An export is only repeated, so it goes before any client.
        if shortageBytes(measured) > 0 { end(.export, measured) }

        // Watchers pay only for the lasting use. Whoever fills the buffers pays for those, below.
        var open = holders.open.sorted { ($0.watchBytes, $0.slot) < ($1.watchBytes, $1.slot) }
        closeUnfairWatchers(among: &open, measured)

        // Without its snapshot the log keeps growing, so that outlasts a mild shortage.
        let isSevere = shortageBytes(measured) > measured.thresholds.tolerance
        if isSevere || measured.excessBytes > freedBytes { end(.snapshot, measured) }

        closeEqualWatchers(among: &open, measured)
        if measured.excessBytes > freedBytes { closeLargest(of: open, measured) }
    }

    /// The shortage that the remedies so far leave.
    private func shortageBytes(_ measured: MeasuredMemory) -> Int {
        -measured.spareBytes() - freedBytes
    }

    private func lastingShortageBytes(_ measured: MeasuredMemory) -> Int {
        -measured.lastingSpareBytes() - freedBytes
    }

    private mutating func end(_ reader: OldTree.Reader, _ measured: MeasuredMemory) {
        let bytes = measured.use.oldTreesByReader[reader, default: 0]
        let isWorthwhile = bytes >= min(shortageBytes(measured), measured.thresholds.notable)
        guard bytes > 0, isWorthwhile else { return }
        endedReaders.append(reader)
        freedBytes += bytes
    }

    /// - Parameter open: sorted by their watches, with the most last.
    private mutating func closeUnfairWatchers(
        among open: inout [Holder], _ measured: MeasuredMemory
    ) {
        var watchBytes = open.reduce(0) { $0 + $1.watchBytes }
        while lastingShortageBytes(measured) > 0, let most = open.last?.watchBytes {
            let fairBytes = Self.unfairFactor * (watchBytes - most) / max(1, open.count - 1)
            guard most >= max(fairBytes, measured.thresholds.notable) else { return }
            watchBytes -= closeForWatches(open.removeLast())
        }
    }

    /// Many equal holders have no unfair one among them. None has done wrong, so they get a tolerance.
    private mutating func closeEqualWatchers(among open: inout [Holder], _ measured: MeasuredMemory)
    {
        let tolerance = measured.thresholds.tolerance
        var watchBytes = open.reduce(0) { $0 + $1.watchBytes }
        while lastingShortageBytes(measured) > tolerance, watchBytes > tolerance {
            watchBytes -= closeForWatches(open.removeLast())
        }
    }

    private mutating func closeForWatches(_ holder: Holder) -> Int {
        closed.append((holder, .watchMemory(bytes: holder.watchBytes)))
        freedBytes += holder.watchBytes
        return holder.watchBytes
    }

    /// The last resort, for connections that have grown since they were admitted. Their watches do not
    /// count: those are lasting use, which the earlier steps have brought within its threshold.
    private mutating func closeLargest(of holders: [Holder], _ measured: MeasuredMemory) {
        var total = holders.reduce(0) { $0 + $1.ownBytes }
        for holder in holders.sorted(by: { ($0.ownBytes, $0.slot) > ($1.ownBytes, $1.slot) }) {
            // Connections that keep within their share are not the cause, and closing them would not help.
            let exceedsShare = total > measured.thresholds.clientShare
            guard measured.excessBytes > freedBytes, exceedsShare else { return }

            total -= holder.ownBytes
            closed.append((holder, .memoryExhausted(bytes: holder.ownBytes)))
            freedBytes += holder.ownBytes + holder.watchBytes
        }
    }
}
