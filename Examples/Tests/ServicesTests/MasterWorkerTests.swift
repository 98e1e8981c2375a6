import AviaryClient
import AviaryRecipes
import AviaryTesting
import Programs
import Testing

@testable import MasterWorker

@Suite(.timeLimit(.minutes(1)))
struct MasterWorkerTests {
    @Test func `workers continue under a new master when the old one is killed`() async throws {
        try await withServer { server, zk in
            let arguments = Array(repeating: ["--server", server.connectString], count: 3)
            try await Program.withPrograms("MasterWorker", arguments) { members in
                let masters = LeaderLatch(zk, at: masterPath)
                try await eventually("all are there, and have done something") {
                    let blocks = try await progress(zk).load()?.value.blocks ?? 0
                    return try await masters.participants().count == 3 && blocks > 0
                }
                let old = try #require(try await masters.participants().first)
                members.first { $0.isMember(old.text) }?.kill()
                _ = try await masters.leaders.first { $0 != nil && $0 != old }
                let before = try #require(try await progress(zk).load()).value
                #expect(before.blocks > 0)
                try await eventually("they go on") {
                    try await progress(zk).load()?.value.blocks ?? 0 > before.blocks + 3
                }
            }
            let done = try #require(try await progress(zk).load()).value
            #expect(
                done.primes == (0..<done.blocks).reduce(0) { $0 + countPrimes(inBlock: $1) })
        }
    }

    @Test func `a master and a worker run as separate processes`() async throws {
        try await withServer { server, zk in
            let roles = ["worker", "master"].map {
                ["--server", server.connectString, "--role", $0]
            }
            try await Program.withPrograms("MasterWorker", roles) { programs in
                try await untilFurther(zk)
                let candidates = try await LeaderLatch(zk, at: masterPath).participants()
                #expect(candidates.map { programs[1].isMember($0.text) } == [true])
            }
        }
    }

    /// Each server is killed once, the one that leads too.
    @Test func `work continues while each server is killed and restarted in turn`() async throws {
        try await TestingEnsemble.withEnsemble { ensemble in
            let arguments = Array(repeating: ["--server", ensemble.connectString], count: 3)
            try await Program.withPrograms("MasterWorker", arguments) { _ in
                try await ZooKeeper.withSession(ensemble.connectString) { zk in
                    for server in ensemble.members {
                        try await untilFurther(zk)
                        await server.kill()
                        try await untilFurther(zk)
                        try await server.restart()
                        try await ensemble.waitUntilServing()
                    }
                }
            }
        }
    }

    /// Returns when they have done something more.
    private func untilFurther(_ zk: ZooKeeper) async throws {
        var start: Int?
        for try await progress in progress(zk).updates {
            guard let blocks = progress?.value.blocks else { continue }
            if blocks > start ?? blocks { return }
            start = start ?? blocks
        }
    }
}
