/// The memory of all watches, and the part that closing each connection would free.
struct WatchMemory: Sendable {
    /// A path's slots in the table and the index, and the overhead of its two allocations.
    private static let bytesPerPath = 136
    /// A watch's entries in the lists of its path and of its connection.
    private static let bytesPerWatch = 16
    /// A path's cost is divided among up to this many watchers. A more popular path is nobody's own.
    private static let maximumOwners = 4

    private(set) var byteCount = 0
    private var bytesBySlot: [Int] = []

    subscript(slot: UInt32) -> Int { slot < bytesBySlot.count ? bytesBySlot[Int(slot)] : 0 }

    /// - Parameter sign: 1 to charge, -1 to refund.
    mutating func chargeWatch(to slot: UInt32, sign: Int) {
        while bytesBySlot.count <= slot { bytesBySlot.append(0) }
        bytesBySlot[Int(slot)] += sign * Self.bytesPerWatch
        byteCount += sign * Self.bytesPerWatch
    }

    /// Refund a path before its watchers change, and charge it again afterwards.
    mutating func charge(pathOfLength length: Int, to watchers: borrowing WatcherList, sign: Int) {
        if watchers.isEmpty { return }
        let (bytes, count) = (sign * (Self.bytesPerPath + length), watchers.few.watchers.count)
        byteCount += bytes
        guard count <= Self.maximumOwners else { return }
        for owner in watchers.few.watchers { bytesBySlot[Int(owner.slot)] += bytes / count }
    }
}
