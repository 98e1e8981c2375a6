import AviaryClient
import AviaryRecipes
import TestSupport
import Testing

/// Who reads and who writes at the same time.
@Suite(.sessions, .serialized)
struct ReadWriteLockTests {
    /// Holds the lock until it is told to let go.
    private struct Holder {
        let task: Task<Void, any Error>
        let opener: AsyncStream<Void>.Continuation
        let isIn = Kept(false)

        init(
            _ hold: @escaping @Sendable (@escaping @Sendable () async -> Void) async throws -> Void
        ) {
            let (gate, opener) = AsyncStream.makeStream(of: Void.self)
            self.opener = opener
            let isIn = isIn
            task = Task.detached {
                try await hold {
                    isIn.withLock { $0 = true }
                    for await _ in gate {}
                }
            }
        }

        func finish() async throws {
            opener.finish()
            try await task.value
        }
    }

    private func read(_ lock: ReadWriteLock) -> Holder {
        Holder { wait in try await lock.withReadLock { _ in await wait() } }
    }

    private func write(_ lock: ReadWriteLock) -> Holder {
        Holder { wait in try await lock.withWriteLock { _ in await wait() } }
    }

    @Test(arguments: [LockLayout.curator, .kazoo, .both])
    func `readers share and writers exclude, in queue order`(layout: LockLayout) async throws {
        try await LockBench.run { bench in
            try await bench.withSession { zk in
                let lock = ReadWriteLock(zk, at: "/lock", layout: layout)
                func wait(for count: Int) async throws {
                    try await eventually("\(count) are in line") {
                        try await lock.contenders().count == count
                    }
                }
                let first = read(lock)
                try await eventually("the first reads") { first.isIn.value }
                let second = read(lock)
                try await eventually("both read") { second.isIn.value }
                let writer = write(lock)
                try await wait(for: 3)
                let late = read(lock)
                try await wait(for: 4)
                try await first.finish()
                #expect(!writer.isIn.value && !late.isIn.value)
                try await second.finish()
                try await eventually("the writer's turn") { writer.isIn.value }
                #expect(!late.isIn.value)
                try await writer.finish()
                try await eventually("the last reader's turn") { late.isIn.value }
                try await late.finish()
                #expect(try await lock.contenders().isEmpty)
            }
        }
    }

    @Test(arguments: [LockLayout.curator, .kazoo, .both])
    func `a downgraded writer reads before the next writer`(layout: LockLayout) async throws {
        try await LockBench.run { bench in
            try await bench.withSession { zk in
                let lock = ReadWriteLock(zk, at: "/lock", layout: layout)
                let writer = Kept<Holder?>(nil)
                let token = try await lock.withWriteLock { grant in
                    let next = write(lock)
                    writer.withLock { $0 = next }
                    try await eventually("the next waits") {
                        try await lock.contenders().count == 2
                    }
                    return grant.token
                } thenRead: { grant, token in
                    #expect(grant.token == token)
                    let reader = read(lock)
                    let line = try await lock.contenders()
                    #expect(line.first?.isReader == true && line.first?.node == grant.node)
                    try grant.check()
                    #expect(writer.withLock { $0?.isIn.value } == false)
                    try await eventually("the reader has queued") {
                        try await lock.contenders().count == 3
                    }
                    // Round trips on the reader's session, in which it could wrongly enter.
                    for _ in 0..<20 { try await zk.sync() }
                    #expect(!reader.isIn.value, "a reader does not pass a writer who waits")
                    reader.task.cancel()
                    _ = await reader.task.result
                    return token
                }
                let next = try #require(writer.withLock { $0 })
                try await eventually("the next writes") { next.isIn.value }
                #expect(try await lock.contenders()[0].token > token)
                try await next.finish()
            }
        }
    }

    @Test func `a writer that has lost its lock is not downgraded`() async throws {
        try await LockBench.run { bench in
            try await bench.withSession { zk in
                let lock = ReadWriteLock(zk, at: "/lock")
                let hasRead = Kept(false)
                await #expect(throws: RecipeError.self) {
                    try await lock.withWriteLock { grant in
                        // As late as can be: the body ends before it can be told.
                        try await zk.delete(grant.node)
                    } thenRead: { _, _ in
                        hasRead.withLock { $0 = true }
                    }
                }
                #expect(!hasRead.value)
                let left = try await zk.getEphemerals()
                #expect(left.isEmpty)
            }
        }
    }

    @Test func `a writer may take the read lock, but a reader cannot upgrade`() async throws {
        try await LockBench.run { bench in
            try await bench.withSession { zk in
                let lock = ReadWriteLock(zk, at: "/lock")
                try await lock.withWriteLock { writing in
                    let token = try await lock.withReadLock { $0.token }
                    #expect(token == writing.token)
                }
                try await lock.withReadLock { _ in
                    let error = await #expect(throws: ClientError.self) {
                        try await lock.withWriteLock { _ in }
                    }
                    #expect(error?.code == .invalidArgument)
                }
                #expect(try await zk.childNames("/lock").isEmpty)
            }
        }
    }
}
