import TestSupport
import Testing

@testable import AviaryServer

@Suite(.unit)
struct OutputBacklogTests {
    @Test func `a writer does not wait if no output does`() {
        let backlog = OutputBacklog()
        backlog.enter()
        backlog.leave()
        let waits = backlog.awaitRound { Issue.record("resumed without having waited") }
        #expect(!waits)
    }

    @Test func `a writer waits for one round, however much output follows`() {
        let (backlog, resumed) = (OutputBacklog(), FairLock<[String]>([]))
        for (name, connections) in [("a", 2), ("b", 0), ("c", 1)] {
            for _ in 0..<connections { backlog.enter() }
            let waits = backlog.awaitRound { resumed.withLock { $0.append(name) } }
            #expect(waits)
        }
        let turns = (0..<4).map { _ in
            backlog.enter()
            backlog.leave()
            return resumed.withLock { exchange(&$0, with: []) }
        }
        #expect(turns == [[], ["a", "b"], ["c"], []])
    }
}
