import TestSupport
import Testing

@testable import AviaryTools

@Suite(.unit)
struct JobAttemptsTests {
    enum Outcome: Hashable {
        case approves(atSecond: Int)
        case givesUp(atSecond: Int)
    }

    /// - Parameters:
    ///   - looks: a letter for each attempt, of which the last repeats. `h` approves a healthy
    ///     ensemble, `a` approves on an absence, `r` refuses, and `l` refuses after relying on one.
    ///   - seconds: how long each attempt takes.
    private func outcome(_ looks: String, limit: Int, seconds: Int = 0) -> Outcome? {
        let start = ContinuousClock.now
        var attempts = JobAttempts(for: .seconds(limit), at: start)
        let letters = Array(looks)

        for number in 0..<100 {
            let look = letters[min(number, letters.count - 1)]
            let second = number * (seconds + 1) + seconds
            let isBelieved = (try? attempts.rely(on: "al".contains(look) ? "zk-0" : nil)) != nil
            if isBelieved, "ha".contains(look) { return .approves(atSecond: second) }
            if !attempts.retry(at: start + .seconds(second)) { return .givesUp(atSecond: second) }
        }
        return nil
    }

    @Test(arguments: [("h", 0), ("aah", 2), ("rrrh", 3)])
    func `a healthy ensemble is approved at once`(looks: String, second: Int) {
        #expect(outcome(looks, limit: 30) == .approves(atSecond: second))
    }

    @Test(arguments: [("a", 10), ("aaaaaaaaara", 20)])
    func `an absence counts after ten seconds without a break`(looks: String, second: Int) {
        #expect(outcome(looks, limit: 30) == .approves(atSecond: second))
    }

    @Test(arguments: ["aaar", "rrrraar", "r"])
    func `a brief absence does not end a refusal`(looks: String) {
        #expect(outcome(looks, limit: 30) == .givesUp(atSecond: 31))
    }

    @Test func `the wait for an absence goes beyond the limit, until a refusal`() {
        #expect(outcome("rra", limit: 1) == .approves(atSecond: 12))
        #expect(outcome("aaaaar", limit: 1) == .givesUp(atSecond: 5))
    }

    @Test func `a job that fails despite a lasting absence gives up`() {
        #expect(outcome("l", limit: 1) == .givesUp(atSecond: 10))
        #expect(outcome("l", limit: 30) == .givesUp(atSecond: 31))
    }

    @Test func `the duration of the first and the last attempt does not count`() {
        #expect(outcome("a", limit: 30, seconds: 12) == .approves(atSecond: 38))
    }
}
