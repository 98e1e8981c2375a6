import TestSupport
import Testing

@testable import AviaryCore

@Suite(.unit)
struct CoreTimerTests {
    private let harness = CoreHarness.follower()
    private var now: Int64 { harness.now.monotonicMilliseconds }

    @Test func `a member's timer is due soon, and is scheduled once`() {
        var timer = CoreTimer()
        let due = timer.schedule(for: harness.core, at: now)
        let again = timer.schedule(for: harness.core, at: now)
        #expect(due == now + 250 && again == nil)
        let actions = [
            timer.fired(now + 900, at: now + 900), timer.fired(now + 250, at: now + 700),
        ]
        #expect(actions == [.ignore, .fire])
    }

    @Test func `a late timer gets one grace period, which no step cuts short`() {
        var timer = CoreTimer()
        _ = timer.schedule(for: harness.core, at: now)
        let first = timer.fired(now + 250, at: now + 60_000)
        // The step that resumes the core takes longer than a grace period.
        let afterStep = timer.schedule(for: harness.core, at: now + 60_300)
        let end = timer.beginGrace(at: now + 60_300)
        let meanwhile = timer.schedule(for: harness.core, at: now + 60_400)
        let second = timer.fired(end, at: end + 5000)
        #expect([first, second] == [.resume, .fire] && end == now + 60_500)
        #expect(afterStep == nil && meanwhile == nil)
    }
}
