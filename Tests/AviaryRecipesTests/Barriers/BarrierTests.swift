import AviaryClient
import AviaryRecipes
import AviaryTesting
import Synchronization
import TestSupport
import Testing

@Suite(.sessions, .timeLimit(.minutes(5)))
struct BarrierTests {
    private final class Tally: Sendable {
        let begun = Atomic(0)
        let done = Atomic(0)
    }

    @Test func `a barrier blocks until it is opened, even across a reconnect`()
        async throws
    {
        try await withSessions { server, one, other in
            let barrier = Barrier(one, at: "/barriers/a")
            let theirs = Barrier(other, at: "/barriers/a")
            try await theirs.wait()
            try await barrier.close()
            try await barrier.close()
            await #expect(throws: RecipeError.timedOut) {
                try await theirs.wait(timeout: .milliseconds(100))
            }
            async let opened: Void = theirs.wait()
            try await server.reconnect(other)
            try await server.withSessionCutOff(other.sessionID) { try await barrier.open() }
            try await opened
        }
    }

    @Test func `members enter and leave a reused double barrier together`() async throws {
        try await withSessions { _, one, other in
            let tally = Tally()
            try await withThrowingTaskGroup(of: Void.self) { group in
                for zk in [one, other, one] {
                    group.addTask {
                        let barrier = DoubleBarrier(zk, at: "/double", count: 3)
                        for round in 1...3 {
                            try await barrier.run {
                                tally.begun.add(1, ordering: .relaxed)
                                // All are in before the first is done.
                                try await eventually("all have entered") {
                                    tally.begun.load(ordering: .relaxed) >= 3 * round
                                }
                                tally.done.add(1, ordering: .relaxed)
                            }
                            #expect(tally.done.load(ordering: .relaxed) >= 3 * round)
                        }
                    }
                }
                // Unlike `waitForAll`, this cancels the other members when one fails.
                for try await _ in group {}
            }
            #expect(try await one.childNames("/double").isEmpty)
        }
    }

    @Test func `a double barrier with too few members times out and cleans up`() async throws {
        try await withSession { _, zk in
            let barrier = DoubleBarrier(zk, at: "/double", count: 2)
            await #expect(throws: RecipeError.timedOut) {
                try await barrier.run(timeout: .milliseconds(200)) { Issue.record("it began") }
            }
            try await eventually("no node is left") { try await zk.childNames("/double").isEmpty }
        }
    }

    @Test func `a stale ready node does not open a double barrier`() async throws {
        try await withSession { _, zk in
            try await zk.create("/double")
            try await zk.create("/double/ready")
            let barrier = DoubleBarrier(zk, at: "/double", count: 2)
            await #expect(throws: RecipeError.timedOut) {
                try await barrier.run(timeout: .milliseconds(200)) { Issue.record("it began") }
            }
        }
    }

    /// A timeout cancels the same work, but at a moment that a test cannot choose.
    @Test(arguments: 0..<7)
    func `a stale ready node does not admit a cancelled member`(replyCount: Int) async throws {
        try await LockBench.run { bench in
            let tap = Wiretap()
            try await bench.withSession(tap: tap) { zk in
                try await zk.create("/double")
                try await zk.create("/double/ready")
                tap.allow(replyCount)
                let hasBegun = Kept(false)
                let member = Task {
                    try await DoubleBarrier(zk, at: "/double", count: 2).run {
                        hasBegun.withLock { $0 = true }
                    }
                }
                try await eventually("a reply is kept") { tap.isKeeping }
                member.cancel()
                tap.letGo()
                await #expect(throws: CancellationError.self) { try await member.value }
                #expect(!hasBegun.value)
                #expect(try await zk.getEphemerals().isEmpty)
            }
        }
    }

    @Test func `members leave a double barrier without one that has expired`() async throws {
        try await withSessions { server, one, other in
            let isInside = Kept(false)
            // If either member fails, the group cancels the other, which would wait for it forever.
            try await withThrowingDiscardingTaskGroup { group in
                group.addTask {
                    do {
                        try await DoubleBarrier(other, at: "/double", count: 2).run {
                            isInside.withLock { $0 = true }
                            try await untilCancelled()
                        }
                        Issue.record("the expiry is not reported")
                    } catch let error as ClientError where isInside.value {
                        #expect(error.code == .sessionExpired)
                    }
                }
                group.addTask {
                    try await DoubleBarrier(one, at: "/double", count: 2).run {
                        try await eventually("both have entered") { isInside.value }
                        try await server.expireSession(other.sessionID)
                    }
                }
            }
        }
    }
}
