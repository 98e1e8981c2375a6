import AviaryClient
import AviaryRecipes
import AviarySimulation

/// Holders with the default session timeout, on links with a delay.
extension Recipe {
    static let distances = [distantReads, frozenServer]

    private static let distantReads = Recipe(
        name: "distant-reads", faults: .scripted, memberCount: 1
    ) { trial in
        let roundTrip = Duration.milliseconds(70 + trial.below(180))
        trial.delays[0] = roundTrip
        var configuration = trial.defaultConfiguration(of: 0)
        configuration.requestTimeout = roundTrip * 2 + .milliseconds(100)
        try await ZooKeeper.withSession(Trial.servers, configuration: configuration) { zk in
            try await zk.waitUntilConnected()
            try await Lock(zk, at: Trial.path).withLock { _ in
                try await trial.pause(upTo: 5000)
                let start = ContinuousClock.now
                var reads = (0..<200).map { _ in zk.submit(.getData("/")) }
                _ = try await reads[199].value
                let trips = (.now - start) / roundTrip
                trial.expect(trips < 4, "200 reads take \(trips) round trips")
                for _ in 0..<200 {
                    reads.append(zk.submit(.getData("/")))
                    try await trial.pause(upTo: 20)
                }
                for read in reads { _ = try await read.value }
            }
        }
    }

    /// All holders keep their locks, and those at other servers also their connections.
    private static let frozenServer = Recipe(name: "frozen-server", faults: .scripted, nodesLeft: 5)
    { trial in
        let (frozen, holding) = (trial.below(3), Shared(0))
        try await withThrowingDiscardingTaskGroup { group in
            for number in 0..<trial.memberCount {
                trial.delays[number] = .milliseconds(trial.below(100))
                group.addTask {
                    try await trial.pause(upTo: 2000)
                    try await ZooKeeper.withSession(
                        Trial.servers, configuration: trial.defaultConfiguration(of: number)
                    ) { zk in
                        try await Lock(zk, at: Trial.path / "\(number)").withLock { _ in
                            let (cable, server) = (trial.cables[number], zk.connectedServer)
                            holding.value += 1
                            try await Task.sleep(for: .seconds(15))
                            trial.expect(
                                server == "\(frozen):1" || cable === trial.cables[number],
                                "member \(number) leaves a healthy server")
                        }
                    }
                }
            }
            try await trial.eventually { holding.value == trial.memberCount }
            try await trial.pause(upTo: 3000)
            trial.inject(.pause(server: frozen), milliseconds: 2000 + trial.below(4000))
        }
    }
}
