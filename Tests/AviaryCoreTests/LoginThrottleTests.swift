import AviaryWire
import TestSupport
import Testing

@testable import AviaryCore

@Suite(.unit)
struct LoginThrottleTests {
    private func attempt(_ user: ByteString, from host: String) -> LoginAttempt {
        LoginAttempt(
            scheme: "digest", user: user, from: RemoteAddress(host: ByteString(host), port: 1))
    }

    @Test func `an address gets a burst of guesses, and then four a second`() {
        var throttle = LoginThrottle()
        let guess = attempt("super", from: "10.0.0.1")
        var count: Int64 = 0
        for now in 0...10_000 as ClosedRange<Int64> where !throttle.isThrottled(guess, at: now) {
            throttle.addFailure(guess, at: now)
            count += 1
        }
        #expect(count == LoginThrottle.burst + 40)
        #expect(!throttle.isThrottled(attempt("bob", from: "10.0.0.1"), at: 10_000))
        #expect(!throttle.isThrottled(attempt("super", from: "10.0.0.2"), at: 10_000))
    }

    @Test func `addresses beyond the tracking limit share one login allowance`() {
        var throttle = LoginThrottle()
        for number in 0..<11_000 {
            throttle.addFailure(attempt("super", from: "fd00::\(number)"), at: 0)
        }
        #expect(throttle.isThrottled(attempt("super", from: "fd01::1"), at: 0))
    }
}
