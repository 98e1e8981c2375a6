/// Rate-limits notices to a few a minute, so that remote parties cannot flood the log.
package struct NoticePace: Sendable {
    private static let minute: Int64 = 60_000

    private let perMinute: Int
    private var minuteBegan = Int64.min / 2
    private var count = 0

    package init(perMinute: Int = 5) {
        self.perMinute = perMinute
    }

    /// - Parameter time: in milliseconds, always from the same clock.
    package mutating func admits(at time: Int64) -> Bool {
        if time - minuteBegan >= Self.minute {
            minuteBegan = time
            count = 0
        }
        count += 1
        return count <= perMinute
    }

    /// The number of notices suppressed in the last completed minute. Each is counted once,
    /// provided that this method is called before the next `admits`.
    package mutating func takeHeldBack(at time: Int64) -> Int {
        guard time - minuteBegan >= Self.minute, count > perMinute else { return 0 }
        defer { count = 0 }
        return count - perMinute
    }
}
