/// How far the memory that a member holds for others exceeds its allowance.
enum MemoryPressure: Comparable, Sendable {
    case none
    /// New sessions are refused.
    case short
    /// Not even the connection of an existing session fits.
    case critical
}

/// Chooses the remedies for a shortage of memory, the mildest first. docs/sizing.md lists them.
package struct MemoryRemedies: Sendable {
    typealias Holder = (bytes: Int, slot: UInt32)

    /// A connection is far above its fair share with this many times the others' average.
    private static let unfairFactor = 4

    /// Whether snapshots are written at full speed.
    package private(set) var hurriesSnapshots = false
    /// The readers whose old trees the driver must take away.
    package private(set) var endedReaders: [OldTree.Reader] = []
    private(set) var closedHolders: [Holder] = []
    private var shortageBytes = 0
    private var limitBytes = 0

    var pressure: MemoryPressure {
        shortageBytes > limitBytes / 32 ? .critical : shortageBytes > 0 ? .short : .none
    }

    /// Less than this is not worth a remedy that leaves the member short.
    private var notableBytes: Int { limitBytes / 64 }

    init() {}

    /// - Parameters:
    ///   - spareBytes: what is left of the allowance once the caches are dropped; negative in a shortage.
    ///   - holders: the memory of each open connection's watches.
    init(_ use: MemoryUse, spareBytes: Int, limitBytes: Int, holders: [Holder]) {
        self.limitBytes = limitBytes
        shortageBytes = -spareBytes - use.oldTreesByReader[.ending, default: 0]
        // Writes can copy a tree within a second, so it would be too late to hurry in the shortage.
        hurriesSnapshots = spareBytes < use.tree
        if pressure == .none { return }
        end(.export, use)
        var largest = holders.sorted(by: >)[...]
        var total = largest.reduce(0) { $0 + $1.bytes }
        while pressure > .none, let next = largest.first, next.bytes >= notableBytes,
            next.bytes >= Self.unfairFactor * (total - next.bytes) / max(1, largest.count - 1)
        {
            total -= close(largest.removeFirst())
        }
        if pressure == .critical { end(.snapshot, use) }
        // Many equal holders have no unfair one among them.
        while pressure == .critical, total > limitBytes / 32 {
            total -= close(largest.removeFirst())
        }
    }

    private mutating func end(_ reader: OldTree.Reader, _ use: MemoryUse) {
        let bytes = use.oldTreesByReader[reader, default: 0]
        guard bytes >= min(shortageBytes, notableBytes) else { return }
        endedReaders.append(reader)
        shortageBytes -= bytes
    }

    private mutating func close(_ holder: Holder) -> Int {
        closedHolders.append(holder)
        shortageBytes -= holder.bytes
        return holder.bytes
    }
}

extension Database {
    /// Applies the remedies that concern connections, and returns them all.
    mutating func relieve(
        _ use: MemoryUse, _ connections: inout ConnectionTable, _ context: inout StepContext
    ) -> MemoryRemedies {
        let budget = connections.buffers.budget
        var spareBytes =
            budget.measured.allowanceBytes - (use.held - use.caches) - watches.imminentBytes
        var holders: [MemoryRemedies.Holder] = []
        if spareBytes < 0 {
            for slot in 0..<UInt32(connections.slots.count) {
                if connections[slot].exists, connections[slot].phase != .closing {
                    holders.append((watches.memory[slot], slot))
                } else {
                    spareBytes += watches.memory[slot]
                }
            }
            sweepAbandonedWatches(byteCount: 2 * budget.measuringStepBytes, &connections, &context)
        }
        let remedies = MemoryRemedies(
            use, spareBytes: spareBytes, limitBytes: budget.limitBytes ?? .max, holders: holders)
        for (bytes, slot) in remedies.closedHolders {
            context.statistics.backlogsDropped += 1
            connections.close(slot, .watchMemory(bytes: bytes), &context)
        }
        connections.pressure = remedies.pressure
        return remedies
    }
}
