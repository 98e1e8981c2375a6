import AviaryClient
import AviaryRecipes
import TestSupport
import Testing

/// Who leads, and who is told.
@Suite(.sessions, .serialized)
struct LeaderLatchTests {
    @Test func `when a leader's session expires, the next has a higher term`() async throws {
        try await LockBench.run { bench in
            guard let server = bench.server else { return }
            let terms = Kept<[Int64]>([])
            try await withThrowingTaskGroup(of: Void.self) { group in
                for number in 0..<5 {
                    group.addTask {
                        do {
                            try await bench.withSession { zk in
                                let latch = LeaderLatch(zk, at: "/leader", id: "\(number)")
                                try await latch.run { grant in
                                    terms.withLock { terms in
                                        #expect(terms.last ?? 0 < grant.token)
                                        terms.append(grant.token)
                                    }
                                    try await server.expireSession(zk.sessionID)
                                    try await Task.sleep(for: .seconds(60))
                                }
                            }
                            Issue.record("the lead was lost, and nobody was told")
                        } catch RecipeError.lockLost {
                            return
                        }
                    }
                }
                try await group.waitForAll()
            }
            #expect(terms.withLock { $0.count } == 5)
        }
    }

    @Test(arguments: [
        (LeaderLatch.Layout.latch, "-latch-"), (.selector, "-lock-"), (.kazoo, "__lock__"),
    ])
    func `participants are listed in queue order`(
        layout: LeaderLatch.Layout, mark: String
    ) async throws {
        try await LockBench.run { bench in
            try await bench.withSession { zk in
                let latch = LeaderLatch(zk, at: "/leader", id: "first", layout: layout)
                try await latch.run { grant in
                    #expect(grant.node.lastComponent.contains(mark))
                    let second = Task.detached {
                        try await LeaderLatch(zk, at: "/leader", id: "second", layout: layout)
                            .run { _ in }
                    }
                    try await eventually("the second waits") {
                        try await latch.participants().map(\.text) == ["first", "second"]
                    }
                    second.cancel()
                    _ = await second.result
                }
            }
        }
    }

    @Test func `an observer sees each leader, and nil between leaders`() async throws {
        try await LockBench.run { bench in
            try await bench.withSession { zk in
                try await bench.withSession { observer in
                    var leaders = LeaderLatch(observer, at: "/leader").leaders.makeAsyncIterator()
                    #expect(try await leaders.next() == .some(nil))
                    for name in ["first", "second"] {
                        let (gate, opener) = AsyncStream.makeStream(of: Void.self)
                        let leader = Task {
                            try await LeaderLatch(zk, at: "/leader", id: name).run { _ in
                                for await _ in gate {}
                            }
                        }
                        let seen = try await leaders.next()
                        #expect(seen??.text == name && seen??.isHolding == true)
                        opener.finish()
                        try await leader.value
                        #expect(try await leaders.next() == .some(nil))
                    }
                }
            }
        }
    }
}
