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

    @Test(arguments: [0, 300, 5000])
    func `a late timer gets one grace period, of which a long step uses only half`(delay: Int64) {
        var timer = CoreTimer()
        _ = timer.schedule(for: harness.core, at: now)
        let middle = now + 60_100
        let end = middle + delay + 100
        let first = timer.fired(now + 250, at: now + 60_000)
        let meanwhile = timer.schedule(for: harness.core, at: now + 60_050)
        let second = timer.fired(middle, at: middle + delay)
        let third = timer.fired(end, at: end + 5000)
        #expect(
            [first, second, third] == [.awaitGrace(until: middle), .awaitGrace(until: end), .fire])
        #expect(meanwhile == nil)
    }
}
