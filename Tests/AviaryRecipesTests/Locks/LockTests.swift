import AviaryClient
import AviaryRecipes
import TestSupport
import Testing

/// Whom a lock lets in, and when.
@Suite(.sessions, .serialized)
struct LockTests {
    @Test func `a lock has one holder at a time, and its tokens increase`() async throws {
        try await LockBench.run { bench in
            let log = Kept<(inside: Int, tokens: [Int64])>((0, []))
            try await withThrowingTaskGroup(of: Void.self) { group in
                for layout: LockLayout in [.curator, .kazoo, .both, .curator] {
                    group.addTask {
                        try await bench.withSession { zk in
                            for _ in 0..<25 {
                                try await Lock(zk, at: "/a/lock", layout: layout).withLock {
                                    grant in
                                    log.withLock { log in
                                        log.inside += 1
                                        #expect(log.inside == 1)
                                        #expect(log.tokens.last ?? 0 < grant.token)
                                        log.tokens.append(grant.token)
                                    }
                                    await Task.yield()
                                    try grant.check()
                                    log.withLock { $0.inside -= 1 }
                                }
                            }
                        }
                    }
                }
                try await group.waitForAll()
            }
            #expect(log.withLock { $0.tokens.count } == 100)
        }
    }

    @Test(arguments: [
        (LockLayout.curator, ["_c_[0-9a-f-]{36}-lock-0000000000"]),
        (.kazoo, ["[0-9a-f]{32}__lock__0000000000"]),
        (.both, ["_c_[0-9a-f-]{36}-lock-0000000000", "[0-9a-f-]{36}__lock__0000000001"]),
    ])
    func `each layout names its nodes as Curator or kazoo does`(
        layout: LockLayout, names: [String]
    ) async throws {
        try await LockBench.run { bench in
            try await bench.withSession { zk in
                let lock = Lock(
                    zk, at: "/lock", layout: layout, options: LockOptions(data: "me"))
                try await lock.withLock { grant in
                    let children = try await zk.getChildren("/lock").sorted()
                    #expect(children.count == names.count)
                    for (child, name) in zip(children, names) {
                        #expect(try Regex(name).wholeMatch(in: child) != nil, "\(child)")
                        let node = try await zk.getData("/lock" / child)
                        #expect(node.text == "me")
                        #expect(node.stat.ephemeralOwner == zk.sessionID.rawValue)
                        #expect(node.stat.czxid.rawValue == grant.token)
                    }
                    #expect(grant.node == "/lock" / children[0])
                }
                #expect(try await zk.childNames("/lock").isEmpty)
            }
        }
    }

    @Test func `a lock is reentrant for its holder and for child tasks`() async throws {
        try await LockBench.run { bench in
            try await bench.withSession { zk in
                let lock = Lock(zk, at: "/lock")
                let tokens = try await lock.withLock { outer in
                    async let inner = lock.withLock { $0.token }
                    let again = try await Lock(zk, at: "/lock").withLock(timeout: .zero) {
                        $0.token
                    }
                    return [outer.token, try await inner, again]
                }
                #expect(Set(tokens).count == 1)
                #expect(try await zk.childNames("/lock").isEmpty)
            }
        }
    }

    @Test func `a lock stays held until a task that re-entered it finishes`() async throws {
        try await LockBench.run { bench in
            try await bench.withSession { zk in
                let lock = Lock(zk, at: "/lock")
                let (gate, opener) = AsyncStream.makeStream(of: Void.self)
                let entered = Kept(false)
                let first = Task {
                    try await lock.withLock { _ in
                        // Unstructured, but of this task's making.
                        _ = Task {
                            try await lock.withLock { grant in
                                entered.withLock { $0 = true }
                                for await _ in gate {}
                                try grant.check()
                            }
                        }
                        try await eventually("the other is in") { entered.withLock { $0 } }
                    }
                }
                try await eventually("the other is in") { entered.withLock { $0 } }
                #expect(try await zk.getChildren("/lock").count == 1)
                await #expect(throws: RecipeError.timedOut) {
                    try await lock.withLock(timeout: .zero) { _ in }
                }
                opener.finish()
                try await first.value
                #expect(try await zk.childNames("/lock").isEmpty)
            }
        }
    }

    @Test func `a waiter that times out leaves no node`() async throws {
        try await LockBench.run { bench in
            try await bench.withSession { zk in
                try await bench.withSession { other in
                    try await Lock(zk, at: "/lock").withLock { _ in
                        for timeout: Duration in [.zero, .milliseconds(50)] {
                            await #expect(throws: RecipeError.timedOut) {
                                try await Lock(other, at: "/lock").withLock(timeout: timeout) { _ in
                                }
                            }
                            try await eventually("only the holder is left") {
                                try await zk.getChildren("/lock").count == 1
                            }
                        }
                    }
                    try await eventually("the waiter has cleaned up") {
                        try await other.getEphemerals().isEmpty
                    }
                    try await Lock(other, at: "/lock").withLock(timeout: .zero) { _ in }
                }
            }
        }
    }

    @Test func `contenders are listed in queue order with their data`()
        async throws
    {
        try await LockBench.run { bench in
            try await bench.withSession { zk in
                let first = Lock(zk, at: "/lock", options: LockOptions(data: "first"))
                #expect(try await first.contenders().isEmpty)
                try await first.withLock { grant in
                    let waiter = Task.detached {
                        let lock = Lock(zk, at: "/lock", options: LockOptions(data: "second"))
                        try await lock.withLock { _ in }
                    }
                    try await eventually("both are there") {
                        try await first.contenders().count == 2
                    }
                    try await zk.create("/lock/0-stranger")
                    let contenders = try await first.contenders()
                    #expect(contenders.map(\.text) == ["first", "second"])
                    #expect(contenders.map(\.isHolding) == [true, false])
                    #expect(contenders[0].token == grant.token)
                    // An operator may remove whoever waits: it lines up again.
                    try await zk.delete(contenders[1].node)
                    waiter.cancel()
                    _ = await waiter.result
                    #expect(try await first.contenders().count == 1)
                }
            }
        }
    }
}
