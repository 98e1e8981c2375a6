import AviaryClient
import AviaryRecipes
import AviaryTesting
import Programs
import Testing

@testable import Fetcher

@Suite(.timeLimit(.minutes(1)))
struct FetcherTests {
    /// The fetching service of the ZooKeeper paper.
    @Test func `servers share the limit, and fetching continues after the master dies`()
        async throws
    {
        try await withServer { server, zk in
            let system = FetchingSystem(zk)
            try await system.limit.store(3000)
            let arguments = Array(repeating: ["--server", server.connectString], count: 3)
            try await Program.withPrograms("Fetcher", arguments) { programs in
                try await shares(system, of: 3, are: "1000")
                #expect(try await system.fetch("7") == "14 15")

                let master = try #require(try await system.masters.participants().first)
                programs.first { $0.isMember(master.text) }?.kill()
                #expect(try await system.fetch("8") == "16 17")
                // Another master has divided it anew.
                try await shares(system, of: 2, are: "1500")

                try await system.limit.store(200)
                try await shares(system, of: 2, are: "100")
                #expect(try await system.fetch("9") == "18 19")
            }
        }
    }

    private func shares(_ system: FetchingSystem, of count: Int, are share: String) async throws {
        for try await shares in system.shares.updates
        where shares.entries.count == count
            && shares.entries.values.allSatisfy({ $0 == Array(share.utf8) })
        {
            return
        }
    }
}
