import AviaryClient
import AviaryRecipes

func report(servers: String) async throws {
    try await ZooKeeper.withSession(servers) { zk in
        try await ConfigurationNode(zk, at: "/reports").store("daily")
        // One process at a time, on all machines. The token grows from holder to holder.
        try await Lock(zk, at: "/locks/report").withLock { grant in
            print(try await zk.getData("/reports").text, grant.token)
        }
    }
}
