import AviaryClient
import AviaryRecipes
import AviaryTesting
import Testing

@testable import OpenNetVM
@testable import OpenNetVMDatastore

@Suite(.timeLimit(.minutes(1)))
struct ScalingTests {
    @Test func `three overloaded managers start at most one instance per period`() async throws {
        try await TestingServer.withServer { server in
            try await withSessions(server, 4) { sessions in
                let load = Load(100)
                let traffic = load.traffic
                let hosts = (1...3).map { Host(MACAddress(local: $0), traffic: traffic) }
                for (host, zk) in zip(hosts, sessions) {
                    host.start(5)
                    var manager = Manager(zk, host, pause: .milliseconds(200))
                    try await manager.register()
                }
                try await withThrowingTaskGroup { group in
                    for (host, zk) in zip(hosts, sessions) {
                        group.addTask {
                            var manager = Manager(zk, host, pause: .milliseconds(200))
                            while load.value == 100 {
                                try await manager.scale(5)
                                try await Task.sleep(for: .milliseconds(1))
                            }
                        }
                    }
                    var changes = [try #require(try await sessions[3].exists("/services/5"))]
                    while changes[changes.count - 1].version < 3 {
                        let node = try await sessions[3].existsAndWatch("/services/5")
                        changes.append(try #require(node.value))
                        for try await _ in node.watch {}
                    }
                    // Neither busy nor idle.
                    load.set(3)
                    for (earlier, later) in zip(changes, changes.dropFirst()) {
                        let periods = Int64(later.version - earlier.version)
                        #expect(later.mtime - earlier.mtime >= 200 * periods)
                    }
                    try await group.waitForAll()
                }
                let changes = try #require(try await sessions[3].exists("/services/5")).version
                #expect(hosts.map { $0.instances[5, default: 0] }.reduce(0, +) == 3 + Int(changes))
            }
        }
    }

    @Test func `a full host delegates scaling to the host with most free cores`() async throws {
        try await TestingServer.withServer { server in
            try await withSessions(server, 4) { sessions in
                let traffic = Traffic { _ in 100 }
                var managers: [Manager] = []
                try await sessions[3].create("/managers")
                let hosts = [1, 3, 4].map {
                    Host(MACAddress(local: 1), cores: $0, traffic: traffic)
                }
                for (host, zk) in zip(hosts, sessions) {
                    host.start(5)
                    var manager = Manager(zk, host, pause: .milliseconds(50))
                    try await manager.register()
                    try await manager.publish()
                    try await zk.create("/managers" / manager.id, mode: .ephemeral)
                    managers.append(manager)
                }
                let zk = sessions[3]
                let queue: Path = "/scale" / managers[2].id
                var full = managers[0]
                try await waitUntil {
                    try await full.scale(5)
                    return try await !zk.childrenIfAny("/scale").isEmpty
                }
                #expect(try await zk.texts(below: queue) == ["qn-0000000000": "5"])
                try await managers[1].help()
                #expect(hosts[1].instances == [5: 1])
                try await managers[2].help()
                #expect(hosts[2].instances == [5: 2])
            }
        }
    }

    @Test func `another manager takes over a departed manager's scaling requests`() async throws {
        try await TestingServer.withServer { server in
            try await withSessions(server, 1) { sessions in
                let queue = DistributedQueue(sessions[0], at: "/scale/0x123")
                try await queue.put("5")
                let host = Host(MACAddress(local: 1))
                try await Manager(sessions[0], host).help()
                #expect(host.instances == [5: 1])
                #expect(try await queue.items() == [])
            }
        }
    }
}
