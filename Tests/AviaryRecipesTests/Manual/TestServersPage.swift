import AviaryClient
import AviaryTesting
import TestSupport
import Testing

@Suite(.sessions)
struct TestServersPage {
    @Test func `the leader's node is gone when its session expires`() async throws {
        try await TestingServer.withServer { server in
            try await ZooKeeper.withSession(server.connectString) { zk in
                try await zk.create("/leader", mode: .ephemeral)
                try await server.expireSession(zk.sessionID)
                try await ZooKeeper.withSession(server.connectString) { other in
                    let leader = try await other.exists("/leader")
                    #expect(leader == nil)
                }
            }
        }
    }

    @Test func `an ephemeral node outlives the ensemble's leader`() async throws {
        try await TestingEnsemble.withEnsemble { ensemble in
            try await ZooKeeper.withSession(ensemble.connectString) { zk in
                try await zk.create("/worker", mode: .ephemeral)
                try await ensemble.waitForLeader().kill()
                let worker = try await zk.withRetries { try await zk.exists("/worker") }
                #expect(worker != nil)
            }
        }
    }
}
