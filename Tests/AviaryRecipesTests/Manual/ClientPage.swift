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

func listJobs(servers: String, folder: String) async throws {
    var configuration = ClientConfiguration()
    configuration.tls = ClientTLS(
        authorities: .file("\(folder)/ca.pem"), identity: .file("\(folder)/jobs.pem"))
    try await ZooKeeper.withSession(servers, configuration: configuration) { zk in
        print(try await zk.whoAmI(), try await zk.getChildren("/"))
    }
}
