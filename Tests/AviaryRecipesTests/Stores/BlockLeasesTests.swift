import AviaryClient
import AviaryRecipes
import AviaryTesting
import TestSupport
import Testing

@Suite(.sessions, .timeLimit(.minutes(5)))
struct BlockLeasesTests {
    @Test func `unused blocks are leased first, then the earliest released`() async throws {
        try await withSessions { server, one, other in
            let ours = BlockLeases(one, at: "/nat/router/10.0.0.1")
            let theirs = BlockLeases(other, at: "/nat/router/10.0.0.1")
            var leases: [BlockLeases.Lease] = []
            for _ in 0..<2 { leases.append(try await ours.take(from: 1..<4)) }
            let last = try await theirs.take(from: 1..<4)
            #expect(Set(leases.map(\.block) + [last.block]) == [1, 2, 3])
            await #expect(throws: BlockLeases.Exhausted(path: "/nat/router/10.0.0.1")) {
                try await ours.take(from: 1..<4)
            }
            #expect(try await ours.removeIfUnused() == false)
            try await ours.release(leases[1])
            try await ours.release(leases[0])
            #expect(try await theirs.take(from: 1..<4).block == leases[1].block)
            #expect(try await theirs.take(from: 1..<4).block == leases[0].block)
            try await server.expireSession(other.sessionID)
            #expect(try await ours.removeIfUnused())
            #expect(try await one.exists("/nat/router/10.0.0.1") == nil)
        }
    }

    @Test func `concurrent clients never lease the same block`() async throws {
        try await withSessions { _, one, other in
            let blocks = try await withThrowingTaskGroup(of: [Int].self) { group in
                for zk in [one, other, one, other] {
                    group.addTask {
                        var blocks: [Int] = []
                        for _ in 0..<8 {
                            blocks.append(
                                try await BlockLeases(zk, at: "/nat").take(from: 0..<32).block)
                        }
                        return blocks
                    }
                }
                return try await group.reduce(into: []) { $0 += $1 }
            }
            #expect(blocks.sorted() == Array(0..<32))
        }
    }
}
