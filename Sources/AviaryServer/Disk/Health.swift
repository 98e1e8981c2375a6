/// Tracks a disk's stalls and write failures.
struct Health: Sendable {
    /// When the log thread began its current wait for the disk, in monotonic milliseconds.
    var busySince: Int64?
    /// Why writes are currently failing to become durable, without any path; nil if they work.
    private(set) var fault: String?
    private var reportedAt: Int64?
    /// Whether the last failure should be logged.
    private(set) var isReportDue = false

    private static let stalledMilliseconds: Int64 = 5000
    private static let reportIntervalMilliseconds: Int64 = 10_000

    var isStalled: Bool { fault != nil }

    /// - Returns: whether the disk was stalled or failing before.
    mutating func succeeded() -> Bool {
        defer {
            busySince = nil
            fault = nil
            reportedAt = nil
        }
        return isStalled
    }

    /// - Returns: whether this is the first failure since the last success.
    mutating func failed(at now: Int64, cause: String?) -> Bool {
        defer { fault = cause ?? "see the server's log" }
        isReportDue = reportedAt.map { now - $0 >= Self.reportIntervalMilliseconds } ?? true
        if isReportDue { reportedAt = now }
        return !isStalled
    }

    /// - Returns: for how many milliseconds the disk has been stalled; nil unless the stall is
    ///   newly detected.
    mutating func newlyStalled(at now: Int64) -> Int64? {
        guard !isStalled, let busySince, now - busySince > Self.stalledMilliseconds else {
            return nil
        }
        fault = "the disk is hung"
        return now - busySince
    }
}
