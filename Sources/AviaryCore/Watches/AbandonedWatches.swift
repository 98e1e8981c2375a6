import AviaryWire

/// Watches of closed connections, which are removed in slices because there are too many to remove
/// at once. Until a watch is removed, its events are dropped.
struct AbandonedWatches: Sendable {
    /// The number of watches removed per step: about a millisecond's work.
    static let sliceSize = 4096

    fileprivate var connections: [(slot: UInt32, numbers: [UInt32])] = []
    /// When the next slice is due, in monotonic milliseconds.
    fileprivate(set) var deadline = Int64.max

    /// The number of watches removed directly on disconnect in the current time window, and the
    /// window's start. Limiting this total ensures that a burst of disconnects is processed in
    /// slices, even if each connection has few watches.
    private var recent = (count: 0, since: Int64(0))
    private static let recentMilliseconds: Int64 = 100

    /// Whether this many watches may be removed right away.
    fileprivate mutating func admits(_ count: Int, at time: Int64) -> Bool {
        if time - recent.since >= Self.recentMilliseconds { recent = (0, time) }
        guard recent.count + count <= Self.sliceSize else { return false }
        recent.count += count
        return true
    }

    var isEmpty: Bool { connections.isEmpty }
}

extension Database {
    mutating func removeWatches(
        _ numbers: [UInt32], ofDeparted slot: UInt32, _ connections: inout ConnectionTable,
        _ context: inout StepContext
    ) {
        if abandonedWatches.admits(numbers.count, at: context.now.monotonicMilliseconds) {
            watches.removeAll(of: slot, numbers: numbers[...])
            return connections.vacate(slot)
        }
        abandonedWatches.connections.append((slot: slot, numbers: numbers))
        abandonedWatches.deadline = min(
            abandonedWatches.deadline, context.now.monotonicMilliseconds + 1)
    }

    mutating func sweepAbandonedWatches(
        _ connections: inout ConnectionTable, _ context: inout StepContext
    ) {
        guard abandonedWatches.deadline <= context.now.monotonicMilliseconds else { return }
        removeSliceOfAbandonedWatches(&connections, &context)
    }

    /// Frees this many bytes ahead of schedule, or a client could reconnect and set its watches faster
    /// than its former ones are removed.
    mutating func sweepAbandonedWatches(
        byteCount: Int, _ connections: inout ConnectionTable, _ context: inout StepContext
    ) {
        let target = watches.memory.byteCount - byteCount
        while watches.memory.byteCount > target, !abandonedWatches.isEmpty {
            removeSliceOfAbandonedWatches(&connections, &context)
        }
    }

    private mutating func removeSliceOfAbandonedWatches(
        _ connections: inout ConnectionTable, _ context: inout StepContext
    ) {
        var budget = AbandonedWatches.sliceSize
        while budget > 0, var last = abandonedWatches.connections.popLast() {
            let count = min(last.numbers.count, budget)
            budget -= count
            watches.removeAll(of: last.slot, numbers: last.numbers.suffix(count))
            last.numbers.removeLast(count)
            if last.numbers.isEmpty {
                connections.vacate(last.slot)
            } else {
                abandonedWatches.connections.append(last)
            }
        }
        // `now` was read before this slice, which takes about a millisecond, so a delay of 2 ms
        // leaves at least a millisecond for serving clients.
        abandonedWatches.deadline =
            abandonedWatches.isEmpty ? .max : context.now.monotonicMilliseconds + 2
    }
}
