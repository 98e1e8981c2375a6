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

    private func verdicts(
        _ throttle: inout LoginThrottle, _ passwords: [String], scheme: ByteString = "digest",
        from host: ByteString = "10.0.0.1", at now: Int64 = 0
    ) -> [String] {
        passwords.filter {
            let attempt = LoginAttempt(
                scheme: scheme, user: "app", credential: ByteString($0),
                from: RemoteAddress(host: host, port: 1))
            return throttle.admit(attempt, isCorrect: $0 == "right", at: now)
        }
    }

    private let guesses = (0..<100).map { "\($0)" }

    @Test func `a repeated wrong password is charged once`() {
        var throttle = LoginThrottle()
        let logins = (0..<100).flatMap { _ in ["old", "right"] }
        #expect(verdicts(&throttle, logins) == logins)
        #expect(verdicts(&throttle, guesses).count == Int(LoginThrottle.burst) - 1)
    }

    @Test func `a throttled address gets only the verdicts that it has paid for`() {
        var throttle = LoginThrottle()
        _ = verdicts(&throttle, ["foreign"], from: "10.0.0.2")
        _ = verdicts(&throttle, ["right"] + guesses)
        #expect(verdicts(&throttle, ["right", "right", "99", "99", "foreign", "0"]) == ["0"])
        #expect(verdicts(&throttle, ["0"], scheme: "sasl") == [])
        #expect(verdicts(&throttle, guesses, at: 1000).count == Int(LoginThrottle.burst) + 4)
    }

    @Test func `a failure without a visible password is always charged`() {
        var throttle = LoginThrottle()
        let count = guesses.count { _ in
            throttle.admit(attempt("app", from: "10.0.0.1"), isCorrect: false, at: 0)
        }
        #expect(count == Int(LoginThrottle.burst))
    }

    @Test func `only the wrong passwords that are still in use outlast many others`() {
        var throttle = LoginThrottle()
        var now: Int64 = 0
        _ = verdicts(&throttle, ["once"])
        for number in 0..<2 * LoginThrottle.generationSize {
            now += LoginThrottle.intervalMilliseconds
            _ = verdicts(&throttle, ["other \(number)", "old"], at: now)
        }
        _ = verdicts(&throttle, guesses, at: now)
        #expect(verdicts(&throttle, ["once", "old"], at: now) == ["old"])
    }

    @Test func `addresses beyond the tracking limit share one login allowance`() {
        var throttle = LoginThrottle()
        for number in 0..<11_000 {
            throttle.addFailure(attempt("super", from: "fd00::\(number)"), at: 0)
        }
        #expect(throttle.isThrottled(attempt("super", from: "fd01::1"), at: 0))
    }
}
