import Logging
import TestSupport
import Testing

@testable import AviaryServer

@Suite(.unit)
struct RepeatLimitTests {
    @Test func `a flood is counted, and hides no other message`() {
        var limit = RepeatLimit()
        let flood = RepeatLimit.Message(level: .error, text: "same id")
        _ = limit.advance(toMilliseconds: 0)
        let admitted = (0..<1000).count { _ in limit.admits(flood) }
        let isOtherAdmitted = limit.admits(.init(level: .error, text: "disk full"))
        let counts = [59_999, 60_000].map { limit.advance(toMilliseconds: $0) }
        let isAdmittedAgain = limit.admits(flood)
        #expect(admitted == RepeatLimit.perMinute)
        #expect(isOtherAdmitted && isAdmittedAgain)
        #expect(counts == [[:], [flood: 1000 - admitted]])
    }
}
