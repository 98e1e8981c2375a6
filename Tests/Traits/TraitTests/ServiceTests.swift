import AviaryClient
import AviaryRecipes
import Logging
import ServiceLifecycle
import Testing

struct ServiceTests {
    @Test func `a graceful shutdown closes the session after dependent services`() async throws {
        try await withTestServer { server in
            let zk = try ZooKeeper(server.connectString)
            // The last in the list is the first to be told to end.
            let group = Self.group(zk, Worker(zk: zk))
            try await ZooKeeper.withSession(server.connectString) { observer in
                async let running: Void = limited { try await group.run() }
                var node: Stat?
                try await eventually("the worker is at work") {
                    node = try await observer.exists("/at-work")
                    return node != nil
                }
                #expect(node?.ephemeralOwner == zk.sessionID.rawValue)
                await group.triggerGracefulShutdown()
                try await running
                #expect(zk.state == .closed)
                try await observer.sync()
                #expect(try await observer.exists("/farewell") != nil)
                // The session was ended at the server, not left to its timeout.
                #expect(try await observer.exists("/at-work") == nil)
            }
        }
    }

    @Test func `an expired session fails its service group with sessionExpired`() async throws {
        try await withTestServer { server in
            let proxy = try await Proxy.start(to: server.connectString)
            let zk = try ZooKeeper(proxy.address)
            let group = Self.group(zk)
            async let running: Void = limited { try await group.run() }
            try await zk.waitUntilConnected(timeout: .seconds(15))
            // Another client takes the session over and closes it, while this one is kept away.
            var takeover = ClientConfiguration()
            takeover.resuming = zk.credentials
            proxy.close()
            try await ZooKeeper.withSession(server.connectString, configuration: takeover) {
                try await $0.sync()
            }
            proxy.open()
            do {
                try await running
                Issue.record("no error")
            } catch let error as ClientError {
                #expect(error.code == .sessionExpired)
            }
            await proxy.stop()
        }
    }

    @Test func `a standby shuts down at once, and a leader after its body`() async throws {
        try await withTestServer { server in
            let services = (0..<2).map { _ in
                ZooKeeperService(server.connectString) { zk in
                    try await LeaderLatch(zk, at: "/leader").run { _ in
                        try await zk.create("/leading")
                        try? await Task.sleep(for: .seconds(3600))
                        _ = try await Task { try await zk.create("/farewell") }.value
                    }
                }
            }
            let (leader, standby) = (Self.group(services[0]), Self.group(services[1]))
            async let leading: Void = limited { try await leader.run() }
            try await eventually("the first leads") {
                try await services[0].withSession { try await $0.exists("/leading") != nil }
            }
            async let waiting: Void = limited { try await standby.run() }
            try await eventually("the second waits") {
                try await services[1].withSession { try await $0.getChildren("/leader").count == 2 }
            }
            await standby.triggerGracefulShutdown()
            try await waiting
            await leader.triggerGracefulShutdown()
            try await leading
            await #expect(throws: ClientError.self) { try await services[0].withSession { _ in } }
            let farewell = try await ZooKeeper.withSession(server.connectString) {
                try await $0.exists("/farewell")
            }
            #expect(farewell != nil)
        }
    }

    @Test func `the manual's own service lets its group drain, as standby and as leader`()
        async throws
    {
        try await withTestServer { server in
            var running: [(group: ServiceGroup, task: Task<Void, any Error>)] = []
            for count in 1...2 {
                let zk = try ZooKeeper(server.connectString)
                let group = Self.group(
                    zk, Scheduler(zk: zk) { _ in try await Task.sleep(for: .seconds(3600)) })
                running.append((group, Task { try await limited { try await group.run() } }))
                try await eventually("it takes part") {
                    try await zk.exists("/scheduler")?.numChildren == Int32(count)
                }
            }
            for (group, task) in running.reversed() {
                await group.triggerGracefulShutdown()
                try await task.value
            }
        }
    }

    private static func group(_ services: any Service...) -> ServiceGroup {
        let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
        return ServiceGroup(services: services, logger: logger)
    }
}

/// Is at work until it is told to end, and says farewell then.
private struct Worker: Service {
    let zk: ZooKeeper

    func run() async throws {
        try await zk.create("/at-work", mode: .ephemeral)
        try await gracefulShutdown()
        try await zk.create("/farewell")
    }
}
