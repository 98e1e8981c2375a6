import AviaryClient
import AviaryTesting
import Shared
import Testing

@testable import OpenNetVM
@testable import OpenNetVMDatastore

@Suite(.timeLimit(.minutes(1)))
struct CostTests {
    @Test func `starting a manager costs two writes, including its session`() async throws {
        try await TestingServer.withServer { server in
            try await withSessions(server, 1) { sessions in
                let zk = sessions[0]
                try await zk.create("/managers")
                let host = Host(MACAddress(local: 1))
                try await withThrowingTaskGroup { group in
                    let writes = try await zk.countTransactions {
                        group.addTask {
                            try await Manager.run(host, servers: Servers(server.connectString))
                        }
                        try await zk.waitForMembers("/managers") { !$0.isEmpty }
                    }
                    #expect(writes == 2)
                    group.cancelAll()
                }
            }
        }
    }

    @Test func `a function change or statistics update costs one write, and no change costs none`()
        async throws
    {
        try await TestingServer.withServer { server in
            try await withSessions(server, 1) { sessions in
                let zk = sessions[0]
                let load = Load(3)
                let host = Host(MACAddress(local: 1), traffic: load.traffic)
                var manager = Manager(zk, host)
                host.start(5)
                try await manager.register()

                host.stop(5)
                #expect(try await zk.countTransactions { try await manager.register() } == 1)
                for _ in 1...3 {
                    host.start(5)
                    #expect(try await zk.countTransactions { try await manager.register() } == 1)
                }
                #expect(try await zk.countTransactions { try await manager.register() } == 0)

                #expect(try await zk.countTransactions { try await manager.publish() } == 1)
                #expect(try await zk.countTransactions { try await manager.publish() } == 0)
                load.set(2)
                #expect(try await zk.countTransactions { try await manager.publish() } == 1)
            }
        }
    }

    @Test func `routing costs two reads per ten seconds and no writes`() async throws {
        try await TestingServer.withServer { server in
            try await withSessions(server, 2) { sessions in
                let host = Host(MACAddress(local: 1))
                host.start(5)
                var manager = Manager(sessions[0], host)
                try await manager.register()
                try await sessions[0].create("/managers")
                try await sessions[0].create(
                    "/managers" / manager.id, Array("\(host.address)".utf8), mode: .ephemeral)

                let session = sessions[1].sessionID
                let before = try server.requests(of: session)
                let start = ContinuousClock.now
                var route = Route(sessions[1], to: 5)
                let writes = try await sessions[0].countTransactions {
                    for flow in 0..<1000 {
                        let now = start + .milliseconds(9 * flow)
                        let address = try await route.address(for: UInt32(flow), at: now)
                        #expect(address == "\(host.address)")
                    }
                }
                #expect(writes == 0)
                #expect(try server.requests(of: session) == before + 2)
                _ = try await route.address(for: 0, at: start + .seconds(10))
                #expect(try server.requests(of: session) == before + 4)
            }
        }
    }
}
