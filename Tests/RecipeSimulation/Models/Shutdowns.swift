import AviaryClient
import AviaryRecipes
import AviarySimulation

/// Processes that are asked to stop while their bodies are slow.
extension Recipe {
    static let shutdowns = [slowStop, stuckBody, stopWithoutServer, renewedService]

    private typealias Body = @Sendable () async throws -> Void

    private static let slowStop = Recipe(name: "slow-stop", faults: .scripted, nodesLeft: 3) {
        trial in
        let (holding, kind) = (Shared(0), trial.below(4))
        try await withThrowingDiscardingTaskGroup { group in
            for number in 0..<trial.memberCount {
                trial.delays[number] = .milliseconds(trial.below(100))
                let process = start(number, trial) { zk in
                    try await own(kind, zk) {
                        holding.value += 1
                        trial.expect(holding.value == 1, "member \(number) holds it beside another")
                        try? await trial.eventually { false }
                        if trial.below(4) == 0 { trial.cables[number]?.connection.reset() }
                        try await Task { try await trial.pause(upTo: 9000) }.value
                        holding.value -= 1
                        trial.count("stopped holders")
                    }
                }
                group.addTask {
                    try await trial.pause(upTo: 20_000)
                    process.cancel()
                    _ = await process.result
                }
            }
        }
        trial.expect(holding.value == 0, "a body outlives its process")
    }

    private static func own(_ kind: Int, _ zk: ZooKeeper, _ body: @escaping Body) async throws {
        switch kind {
        case 0: try await LeaderLatch(zk, at: Trial.path).run { _ in try await body() }
        case 1: try await ExclusiveClaim(zk, at: Trial.path / "a").run("") { _ in try await body() }
        case 2:
            try await Semaphore(zk, at: Trial.path, limit: .fixed(1)).withLease { _ in
                try await body()
            }
        default:
            try await PersistentNode.withNode(zk, at: Trial.path / "a", [], whenTaken: .wait) { _ in
                try await body()
            }
        }
    }

    /// Runs `work` with a session, in one of the ways that a program can.
    private static func start(
        _ number: Int, _ trial: Trial, _ work: @escaping @Sendable (ZooKeeper) async throws -> Void
    ) -> Task<Void, any Error> {
        let configuration = trial.defaultConfiguration(of: number)
        return Task {
            switch trial.below(4) {
            case 0:
                let zk = try ZooKeeper(Trial.servers, configuration: configuration)
                async let _ = work(zk)
                try await zk.run()
            case 1:
                let zk = try ZooKeeper(Trial.servers, configuration: configuration)
                Task { try await work(zk) }
                try await zk.run()
            case 2:
                try await ZooKeeper.withSession(Trial.servers, configuration: configuration) { zk in
                    Task { try await work(zk) }
                    try await trial.eventually { false }
                }
            default:
                try await ZooKeeperService(Trial.servers, configuration: configuration, work).run()
            }
        }
    }

    private static let stuckBody = Recipe(name: "stuck-body", faults: .scripted, memberCount: 1) {
        trial in
        let zk = try ZooKeeper(Trial.servers, configuration: trial.defaultConfiguration(of: 0))
        let running = Task { try await zk.run() }
        try? await Lock(zk, at: Trial.path).withLock { grant in
            let start = ContinuousClock.now
            running.cancel()
            _ = await running.result
            let timeouts = (.now - start) / zk.negotiatedTimeout
            trial.expect((1..<1.01).contains(timeouts), "run() returns after \(timeouts) timeouts")
            _ = await Task { try await Task.sleep(for: zk.negotiatedTimeout / 2) }.result
            trial.expect(trial.ensemble.node(grant.node) != nil, "the node is gone under its body")
            trial.count("abandoned sessions")
        }
        trial.expect(trial.counts["abandoned sessions"] == 1, "the body has not run")
    }

    private static let stopWithoutServer = Recipe(
        name: "stop-without-server", faults: .scripted, nodesLeft: 2, memberCount: 1
    ) { trial in
        let isHolding = Shared(false)
        let process = start(0, trial) { zk in
            try await LockSet(zk, at: [Trial.path / "a", Trial.path / "b"]).withLocks { _ in
                isHolding.value = true
                try await trial.eventually { false }
            }
        }
        try await trial.eventually { isHolding.value }
        trial.cutOffMembers = [0]
        trial.cables[0]?.cut()
        try await trial.pause(upTo: 7000)
        let start = ContinuousClock.now
        process.cancel()
        _ = await process.result
        trial.expect(.now - start < .seconds(1), "the stop waits for a server")
    }

    /// After an outage that the client takes for an expiry, the service leads again without waiting for its old session.
    private static let renewedService = Recipe(
        name: "renewed-service", faults: .scripted, memberCount: 1
    ) { trial in
        let terms = Shared<[SessionID]>([])
        let service = ZooKeeperService(
            Trial.servers, configuration: trial.defaultConfiguration(of: 0)
        ) { zk in
            try await LeaderLatch(zk, at: Trial.path).run { _ in
                terms.value.append(zk.sessionID)
                try await trial.eventually { false }
            }
        }
        async let _ = service.run()
        try await trial.eventually { terms.value.count == 1 }
        for server in 0..<3 { trial.inject(.partition(server: server), milliseconds: 30_000) }
        try await Task.sleep(for: .seconds(29))
        let lent = try await service.withSession { zk in
            try await zk.waitUntilConnected()
            return zk.sessionID
        }
        let start = ContinuousClock.now
        try await trial.eventually { terms.value.count == 2 }
        trial.expect(.now - start < .seconds(4), "the service waits for its own old node")
        trial.expect(lent == terms.value[1] && lent != terms.value[0], "the old session is lent")
    }
}
