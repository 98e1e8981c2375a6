import AviaryWire

/// Chooses the remedies for a shortage of memory, the mildest first. Decision 0038 lists them.
package struct MemoryRemedies: Sendable {
    /// What closing a connection would free.
    struct Holder: Sendable {
        let slot: UInt32
        let watchBytes: Int
        /// Its buffers, its socket and itself, without its watches.
        let ownBytes: Int
    }

    /// A connection is far above its fair share with this many times the others' average.
    private static let unfairFactor = 4

    /// Whether snapshots are written at full speed.
    package let hurriesSnapshots: Bool
    /// Whether the driver must return free pages to the system.
    package let trims: Bool
    /// The readers whose old trees the driver must take away.
    package private(set) var endedReaders: [OldTree.Reader] = []
    private(set) var closed: [(slot: UInt32, end: ConnectionEnd)] = []
    private let measured: MeasuredMemory
    private(set) var freedBytes: Int

    private var thresholds: MemoryThresholds { measured.thresholds }
    private var shortageBytes: Int { -measured.spareBytes() - freedBytes }
    private var lastingShortageBytes: Int { -measured.lastingSpareBytes() - freedBytes }

    /// - Parameter leavingBytes: the memory of connections that are already being closed.
    init(_ measured: MeasuredMemory, holders: [Holder], leavingBytes: Int) {
        self.measured = measured
        freedBytes = leavingBytes + measured.use.oldTreesByReader[.ending, default: 0]
        // Writes can copy a tree within a second, so it would be too late to hurry in the shortage.
        hurriesSnapshots = measured.spareBytes() < measured.use.tree
        trims = measured.needsTrim

        // An export is only repeated, so it goes before any client.
        if shortageBytes > 0 { end(.export) }

        // Watchers pay only for the lasting use. Whoever fills the buffers pays for those, below.
        var open = holders.sorted { ($0.watchBytes, $0.slot) < ($1.watchBytes, $1.slot) }
        var watchBytes = open.reduce(0) { $0 + $1.watchBytes }
        while lastingShortageBytes > 0, let most = open.last?.watchBytes,
            most >= thresholds.notable,
            most >= Self.unfairFactor * (watchBytes - most) / max(1, open.count - 1)
        {
            watchBytes -= closeForWatches(open.removeLast())
        }

        if shortageBytes > thresholds.tolerance || measured.excessBytes > freedBytes {
            end(.snapshot)
        }

        // Many equal holders have no unfair one among them.
        while lastingShortageBytes > thresholds.tolerance, watchBytes > thresholds.tolerance {
            watchBytes -= closeForWatches(open.removeLast())
        }

        if measured.excessBytes > freedBytes { closeLargest(of: open) }
    }

    private mutating func end(_ reader: OldTree.Reader) {
        let bytes = measured.use.oldTreesByReader[reader, default: 0]
        guard bytes > 0, bytes >= min(shortageBytes, thresholds.notable) else { return }
        endedReaders.append(reader)
        freedBytes += bytes
    }

    private mutating func closeForWatches(_ holder: Holder) -> Int {
        closed.append((holder.slot, .watchMemory(bytes: holder.watchBytes)))
        freedBytes += holder.watchBytes
        return holder.watchBytes
    }

    /// The last resort, for connections that have grown since they were admitted. Their watches do not
    /// count: those are lasting use, which the earlier steps have brought within its threshold.
    private mutating func closeLargest(of holders: [Holder]) {
        var total = holders.reduce(0) { $0 + $1.ownBytes }
        for holder in holders.sorted(by: { ($0.ownBytes, $0.slot) > ($1.ownBytes, $1.slot) }) {
            guard measured.excessBytes > freedBytes, total > thresholds.clientShare else { return }
            total -= holder.ownBytes
            closed.append((holder.slot, .memoryExhausted(bytes: holder.ownBytes)))
            freedBytes += holder.ownBytes + holder.watchBytes
        }
    }
}

extension Database {
    /// Applies the remedies that concern connections, and returns them all.
    mutating func relieve(_ connections: inout ConnectionTable, _ context: inout StepContext)
        -> MemoryRemedies
    {
        let measured = connections.buffers.budget.measured
        connections.freeingBytes = 0
        guard measured.isShort else {
            return MemoryRemedies(measured, holders: [], leavingBytes: 0)
        }
        var socketBytes = [Int](repeating: 0, count: connections.slots.count)
        for queues in measured.use.sockets.queues {
            guard let id = queues.connection, connections.contains(id) else { continue }
            socketBytes[Int(id.slot)] = queues.input + queues.output
        }
        var (holders, leavingBytes) = ([MemoryRemedies.Holder](), 0)
        for slot in 0..<UInt32(connections.slots.count) {
            let watchBytes = watches.memory[slot]
            if connections[slot].exists, connections[slot].phase != .closing {
                let ownBytes =
                    connections.fixedBytes(of: slot) + connections[slot].flow.buffers.usage.total
                    + socketBytes[Int(slot)]
                holders.append(.init(slot: slot, watchBytes: watchBytes, ownBytes: ownBytes))
            } else {
                leavingBytes += watchBytes
            }
        }
        let stepBytes = measured.thresholds.step
        sweepAbandonedWatches(byteCount: 2 * stepBytes, &connections, &context)
        let remedies = MemoryRemedies(measured, holders: holders, leavingBytes: leavingBytes)
        for (slot, end) in remedies.closed {
            if case .watchMemory(let bytes) = end {
                connections.evicted.insert(
                    connections[slot].session, watchBytes: bytes,
                    timeoutMilliseconds: connections[slot].timeoutMilliseconds, measured,
                    at: context.now)
            }
            context.statistics.backlogsDropped += 1
            connections.close(slot, end, &context)
        }
        connections.freeingBytes = remedies.freedBytes
        return remedies
    }
}
