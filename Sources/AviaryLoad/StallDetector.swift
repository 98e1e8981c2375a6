import AviaryCore

/// A run of slow requests, which gets one line in the log.
package struct Stall: Hashable, Sendable {
    /// The slow requests that have been answered.
    package var count: Int
    package var worst: SlowEntry
}

/// Groups slow requests into stalls.
struct StallDetector: Sendable {
    /// A stall is over after this long without a slow request.
    static let quietMilliseconds: Int64 = 2000
    /// A stall that goes on is reported at this interval.
    static let repeatMilliseconds: Int64 = 60_000

    private var current: (stall: Stall, began: Int64, lastSeen: Int64)?

    /// - Returns: the stall, if it is due to be logged.
    mutating func add(_ entries: [SlowEntry], answeredCount: Int, at time: Int64) -> Stall? {
        let candidates = (current.map { [$0.stall.worst] } ?? []) + entries
        // A limited client is slow all the time, and must not hide a problem of the server.
        let worst = candidates.filter { !$0.cause.isCausedByClient }.worst ?? candidates.worst
        if let worst, !entries.isEmpty {
            let stall = Stall(count: (current?.stall.count ?? 0) + answeredCount, worst: worst)
            current = (stall, began: current?.began ?? time, lastSeen: time)
        }
        guard let (stall, began, lastSeen) = current,
            time - lastSeen >= Self.quietMilliseconds || time - began >= Self.repeatMilliseconds
        else { return nil }
        current = nil
        return stall
    }
}
