/// Decides when a driver schedules the core's timer, and what it does when the timer fires. Times
/// are in monotonic milliseconds.
///
/// A late timer shows that the process was paused or starved of CPU. The driver then reads its
/// sockets for a grace period before any timeout is checked. Otherwise sessions and leaders would
/// time out while their pings are still unread.
///
/// The grace period has two halves, each with its own timer. The work that piled up during the pause
/// may block the event loop for longer than the whole period, and then uses up only one half.
package struct CoreTimer: Sendable {
    package enum Action: Hashable, Sendable {
        /// An earlier deadline or a grace period has superseded this timer.
        case ignore
        /// Schedule the timer for the end of this half of the grace period, and send `QuorumPeer.Event.resumed`.
        case awaitGrace(until: Int64)
        /// Send `deadlinePassed`.
        case fire
    }

    /// The longest interval between an ensemble member's timers. A process pause is detected only
    /// by a late timer, so timers must be frequent.
    private static let memberInterval: Int64 = 250

    private let tolerance: Int64
    private let halfGrace: Int64
    private var due: Int64?
    /// How many halves of the grace period have yet to end.
    private var halvesLeft = 0

    package var isInGrace: Bool { halvesLeft > 0 }

    /// - Parameter tolerance: how late a timer may be without counting as a pause.
    package init(tolerance: Int64 = 500, grace: Int64 = 200) {
        self.tolerance = tolerance
        halfGrace = max(1, grace / 2)
    }

    /// Call after each step.
    ///
    /// - Returns: when a new timer must fire; nil if the current timer is early enough.
    @inline(__always)
    package mutating func schedule(
        for core: borrowing ServerCore, at now: @autoclosure () -> Int64
    ) -> Int64? {
        let deadline = core.deadline
        guard deadline < due ?? .max, !isInGrace else { return nil }
        due = core.isMember ? min(deadline, now() + Self.memberInterval) : deadline
        return due
    }

    /// - Parameter scheduled: the time for which the timer was scheduled.
    package mutating func fired(_ scheduled: Int64, at now: Int64) -> Action {
        guard scheduled == due else { return .ignore }
        if isInGrace {
            halvesLeft -= 1
        } else if now - scheduled > tolerance {
            halvesLeft = 2
        }
        due = isInGrace ? now + halfGrace : nil
        return due.map { .awaitGrace(until: $0) } ?? .fire
    }
}
