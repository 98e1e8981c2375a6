import AviaryWire

/// Decides when the next handover for priority may begin. Every voter keeps a copy, since any of them
/// may be the next leader.
struct HandOverBackoff: Sendable {
    /// The pause after each consecutive attempt, in units of `priorityDelay`. With 30 s, no ten minutes
    /// have more than three attempts.
    private static let pauses: [Int64] = [0, 6, 18, 54, 120]
    /// A preferred leader's term of this many units has been a success.
    static let fullTerm: Int64 = 10

    private var attempts = 0
    private var pausedUntil = Instant(milliseconds: .min)
    var suspendedUntil = Instant(milliseconds: .min)

    /// How much longer a handover must wait.
    func milliseconds(after now: Instant) -> Int64 {
        max(pausedUntil, suspendedUntil, now).milliseconds - now.milliseconds
    }

    mutating func noteAttempt(unit: Int64, at now: Instant) {
        pausedUntil = now.adding(milliseconds: unit * Self.pauses[attempts])
        attempts = min(attempts + 1, Self.pauses.count - 1)
    }

    mutating func noteFullTerm(at now: Instant) { (attempts, pausedUntil) = (0, now) }

    func message(naming successors: [ServerID], at now: Instant) -> Succession {
        var message = Succession()
        (message.successors, message.attempts) = (successors, Int32(attempts))
        message.backoffMilliseconds = Int32(
            clamping: max(pausedUntil, now).milliseconds - now.milliseconds)
        message.suspendedMilliseconds = Int32(
            clamping: max(suspendedUntil, now).milliseconds - now.milliseconds)
        return message
    }

    /// Keeps the stricter values, since a leader that has restarted remembers nothing.
    mutating func merge(_ message: Succession, at now: Instant) {
        attempts = min(max(attempts, Int(message.attempts)), Self.pauses.count - 1)
        pausedUntil = max(pausedUntil, now.adding(milliseconds: Int64(message.backoffMilliseconds)))
        suspendedUntil = max(
            suspendedUntil, now.adding(milliseconds: Int64(message.suspendedMilliseconds)))
    }
}
