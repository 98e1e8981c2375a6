import AviaryWire

/// The watches of closed connections that had too many to remove in one step. Their events are
/// dropped meanwhile.
struct AbandonedWatches: Sendable {
    /// The number of watches removed per step: about a millisecond's work.
    static let sliceSize = 4096

    fileprivate var connections: [(slot: UInt32, numbers: [UInt32])] = []
    /// When the next slice is due, in monotonic milliseconds.
    fileprivate(set) var deadline = Int64.max

    var isEmpty: Bool { connections.isEmpty }
}

extension ServerCore {
    mutating func removeWatches(_ numbers: [UInt32], ofDeparted slot: UInt32) {
        if numbers.count <= AbandonedWatches.sliceSize {
            watches.removeAll(of: slot, numbers: numbers[...])
            return connections.vacate(slot)
        }
        abandonedWatches.connections.append((slot: slot, numbers: numbers))
        abandonedWatches.deadline = min(abandonedWatches.deadline, now.monotonicMilliseconds + 1)
    }

    mutating func sweepAbandonedWatches() {
        guard abandonedWatches.deadline <= now.monotonicMilliseconds,
            var last = abandonedWatches.connections.popLast()
        else { return }
        let count = min(last.numbers.count, AbandonedWatches.sliceSize)
        watches.removeAll(of: last.slot, numbers: last.numbers.suffix(count))
        last.numbers.removeLast(count)
        if last.numbers.isEmpty {
            connections.vacate(last.slot)
        } else {
            abandonedWatches.connections.append(last)
        }
        // The clock is read before the slice, so this leaves clients at least a millisecond.
        abandonedWatches.deadline = abandonedWatches.isEmpty ? .max : now.monotonicMilliseconds + 2
    }

    /// The sessions of watchers, excluding closed connections.
    func sessions(ofWatchers slots: [UInt32]) -> [SessionID] {
        slots.filter { connections[$0].exists }.map { connections[$0].session }
    }
}
