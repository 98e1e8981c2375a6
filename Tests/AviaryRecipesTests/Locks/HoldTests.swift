import AviaryClient
import AviaryRecipes
import TestSupport
import Testing

/// How a hold ends that was not given back. `RecipeSimulation` tests the timing.
@Suite(.sessions, .serialized)
struct HoldTests {
    /// Runs until it is cancelled.
    private func untilCancelled(_ grant: Grant) async {
        try? await Task.sleep(for: .seconds(60))
        #expect(!grant.isValid)
    }

    private func loss(_ work: () async throws -> Void) async -> ClientError?? {
        do {
            try await work()
        } catch RecipeError.lockLost(let reason) {
            return reason
        } catch {
            Issue.record(error)
        }
        return nil
    }

    @Test func `the body is cancelled when an operator deletes the node`() async throws {
        try await LockBench.run { bench in
            try await bench.withSession { zk in
                let lock = Lock(zk, at: "/lock")
                let reason = await loss {
                    try await lock.withLock { grant in
                        try await zk.delete(grant.node)
                        await untilCancelled(grant)
                    }
                }
                #expect(reason??.refusal == .noNode)
                try await lock.withLock(timeout: .zero) { _ in }
            }
        }
    }

    @Test func `a grant is invalid once its session is closed`() async throws {
        try await LockBench.run { bench in
            for _ in 0..<20 {
                try await bench.withSession { zk in
                    _ = try? await Lock(zk, at: "/lock").withLock { grant in
                        await zk.close()
                        #expect(!grant.isValid)
                    }
                }
            }
        }
    }

    @Test func `the body is cancelled when the session has expired`() async throws {
        try await LockBench.run { bench in
            guard let server = bench.server else { return }
            let reason = await loss {
                try await bench.withSession { zk in
                    try await Lock(zk, at: "/lock").withLock { grant in
                        try await server.expireSession(zk.sessionID)
                        await untilCancelled(grant)
                    }
                }
            }
            #expect(reason??.code == .sessionExpired)
        }
    }

    @Test func `a holder is notified of a revocation, and keeps the lock`() async throws {
        try await LockBench.run { bench in
            try await bench.withSession { zk in
                try await Lock(zk, at: "/lock").withLock { grant in
                    try await zk.setData(grant.node, "other")
                    try await zk.setData(grant.node, "__REVOKE__")
                    var count = 0
                    for await _ in grant.revocations {
                        count += 1
                        break
                    }
                    #expect(count == 1)
                    try grant.check()
                }
            }
        }
    }

    @Test func `a fenced transaction commits only while the lock is held`() async throws {
        try await LockBench.run { bench in
            try await bench.withSession { zk in
                try await zk.create("/value", "0")
                let late = try await Lock(zk, at: "/lock").withLock { grant in
                    var multi = Multi()
                    grant.fence(&multi)
                    multi.setData("/value", Array("1".utf8))
                    try await zk.multi(multi)
                    return grant
                }
                #expect(!late.isValid)
                var multi = Multi()
                late.fence(&multi)
                multi.setData("/value", Array("2".utf8))
                let transaction = multi
                await #expect(throws: ClientError.self) { try await zk.multi(transaction) }
                #expect(try await zk.getData("/value").text == "1")
            }
        }
    }
}
