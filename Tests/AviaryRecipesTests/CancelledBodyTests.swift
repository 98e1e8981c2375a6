import AviaryClient
import AviaryRecipes
import AviaryTesting
import TestSupport
import Testing

private struct Account: StoredObject {
    var id: String
}

/// A body that returns because it was cancelled has not finished, so no recipe acts on that return.
@Suite(.sessions)
struct CancelledBodyTests {
    enum Interruption: CaseIterable {
        case cancellation, shutdown, both, deletedLock
    }

    /// Returns without an error when it is cancelled, as a `for await` loop does.
    private static func work(begun: Kept<Bool>) async {
        begun.withLock { $0 = true }
        try? await untilCancelled()
    }

    /// Runs `operation`, and interrupts it once its body has begun.
    private func interrupt(
        _ operation: @escaping @Sendable (_ begun: Kept<Bool>) async throws -> Void,
        by interruption: (Task<Void, any Error>) async throws -> Void = { $0.cancel() }
    ) async throws -> (any Error)? {
        let begun = Kept(false)
        var failure: (any Error)?
        try await withTask {
            try await operation(begun)
        } _: { task in
            try await eventually("the body begins") { begun.value }
            try await interruption(task)
            if case .failure(let error) = await task.result { failure = error }
        }
        return failure
    }

    @Test(arguments: Interruption.allCases)
    func `a cancelled body's item is delivered again`(_ interruption: Interruption) async throws {
        try await withSessions { _, zk, other in
            let queue = DistributedQueue(zk, at: "/q")
            try await queue.put("first")
            try await queue.put("second")

            let error = try await interrupt { begun in
                try await queue.withNext(takenAt: "/taken") { _ in await Self.work(begun: begun) }
            } by: { task in
                if [.cancellation, .both].contains(interruption) { task.cancel() }
                if [.shutdown, .both].contains(interruption) { await zk.shutdown() }
                if interruption == .deletedLock {
                    try await other.delete(try #require(try await zk.getEphemerals().first))
                }
            }

            #expect(error is CancellationError || error is RecipeError)
            let next = try await DistributedQueue(other, at: "/q").withNext(takenAt: "/taken") {
                $0
            }
            #expect(next == "first")
        }
    }

    @Test func `a cancellation after the body has returned still removes the item`() async throws {
        try await LockBench.run { bench in
            let tap = Wiretap()
            try await bench.withSession(tap: tap) { zk in
                let queue = DistributedQueue(zk, at: "/q")
                try await queue.put("item")
                let consumer = Task {
                    try await queue.withNext(takenAt: "/taken") { _ in tap.allow(0) }
                }
                try await eventually("a reply is kept") { tap.isKeeping }
                consumer.cancel()
                tap.letGo()
                try await consumer.value
                #expect(try await zk.childNames("/q").isEmpty)
            }
        }
    }

    @Test func `a cancelled body's transaction is not committed`() async throws {
        try await withSession { _, zk in
            let store = ObjectStore(zk, at: "/models", bindings: [])
            try await store.transaction { try await $0.create(Account(id: "old")) }

            let error = try await interrupt { begun in
                try await store.transaction { transaction in
                    try await transaction.delete(Account.self, "old")
                    await Self.work(begun: begun)
                }
            }

            #expect(error is CancellationError)
            #expect(try await store.all(Account.self).map(\.id) == ["old"])
        }
    }

    @Test func `a cancelled member of a double barrier fails and leaves`() async throws {
        try await withSession { _, zk in
            let error = try await interrupt { begun in
                try await DoubleBarrier(zk, at: "/double", count: 1).run {
                    await Self.work(begun: begun)
                }
            }
            #expect(error is CancellationError)
            #expect(try await zk.getEphemerals().isEmpty)
        }
    }

    enum Holder: CaseIterable {
        case lock, member, numberedMember, node, rendezvous

        func run(_ zk: ZooKeeper, _ body: @escaping @Sendable () async -> Void) async throws {
            switch self {
            case .lock: try await Lock(zk, at: "/a").withLock { _ in await body() }
            case .member:
                try await MemberGroup(zk, at: "/a").withMembership("b") { _ in await body() }
            case .numberedMember:
                try await MemberGroup(zk, at: "/a").withMembership { _ in await body() }
            case .node: try await PersistentNode.withNode(zk, at: "/a") { _ in await body() }
            case .rendezvous: try await Rendezvous(zk, at: "/a").whileOpen { await body() }
            }
        }
    }

    @Test(arguments: Holder.allCases)
    func `a holder that a shutdown cancels throws, even if its body returns`(_ holder: Holder)
        async throws
    {
        try await withSession { _, zk in
            let error = try await interrupt { begun in
                try await holder.run(zk) { await Self.work(begun: begun) }
            } by: { _ in
                await zk.shutdown()
            }

            guard case .lockLost(let cause) = error as? RecipeError else {
                Issue.record("the holder ended with \(String(describing: error))")
                return
            }
            #expect(cause?.code == .closed)
        }
    }

    @Test(arguments: Holder.allCases)
    func `a holder whose own task is cancelled returns its body's result`(_ holder: Holder)
        async throws
    {
        try await withSession { _, zk in
            let error = try await interrupt { begun in
                try await holder.run(zk) {
                    await Self.work(begun: begun)
                    // A round trip lets the recipe's own tasks notice the cancellation first.
                    _ = await Task { try await zk.exists("/a") }.result
                }
            }
            #expect(error == nil)
        }
    }

    @Test(arguments: [false, true])
    func `a cancelled write is not followed by its read`(isReentrant: Bool) async throws {
        try await withSession { _, zk in
            let lock = ReadWriteLock(zk, at: "/lock")
            let hasRead = Kept(false)
            let downgrade: @Sendable (Kept<Bool>) async throws -> Void = { begun in
                try await lock.withWriteLock { _ in
                    await Self.work(begun: begun)
                } thenRead: { _, _ in
                    hasRead.withLock { $0 = true }
                }
            }

            let error = try await interrupt { begun in
                guard isReentrant else { return try await downgrade(begun) }
                try await lock.withWriteLock { _ in try await downgrade(begun) }
            }

            #expect(error != nil)
            #expect(!hasRead.value)
        }
    }
}
