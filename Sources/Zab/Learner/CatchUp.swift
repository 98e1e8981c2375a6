import AviaryWire

/// The progress of a learner that does not serve yet.
struct CatchUp: Sendable {
    /// Grows whenever data arrives or reaches the disk.
    private(set) var progress: Int64 = 0
    private let start: Instant
    private var reportedSeconds: Int64 = 0

    private static let reportIntervalSeconds: Int64 = 5

    init(since start: Instant) { self.start = start }

    /// - Parameter learner: nil for this server itself.
    mutating func advance(
        to progress: Int64, of learner: ServerID?, at now: Instant,
        into effects: inout [QuorumPeer.Effect]
    ) {
        self.progress = progress
        let seconds = (now.milliseconds - start.milliseconds) / 1000
        guard seconds >= reportedSeconds + Self.reportIntervalSeconds else { return }
        reportedSeconds = seconds
        effects.append(.report(.catchingUp(learner: learner, seconds: seconds)))
    }
}
