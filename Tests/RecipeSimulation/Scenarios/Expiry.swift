import AviaryClient
import AviaryRecipes

/// TTLs and grace periods. The bounds allow for a server clock that drifts by 5%.
extension Recipe {
    static let expiry = [ttlNodeLifetime, stateExpiry, guardGrace, guardExpiry]

    private static let ttlNodeLifetime = Recipe(name: "ttl-node-outlives-owner") { trial in
        let path: Path = "/state/a"
        let ttl = Duration.seconds(70)
        // The leader scans once a minute, and deletes the child in one scan and the node in the next.
        let lifetime = ttl...(ttl + .seconds(120)) * 1.06
        try await trial.withSession { zk in
            let owner = Task { try await PersistentTTLNode(zk, at: path, ttl: ttl).run([1, 2]) }
            try await trial.eventually { trial.ensemble.node(path / "touch") != nil }
            let created = try await zk.getData(path).stat.czxid
            try await Task.sleep(for: ttl * 3 + .seconds(2))
            let node = try await zk.getData(path)
            trial.expect(node.stat.czxid == created, "the node expires while its owner runs")
            trial.expect(node.data == [1, 2] && node.stat.version == 0, "the node is rewritten")
            let touches = try await zk.getData(path / "touch").stat.version
            trial.expect(touches == 6, "\(touches) touches in three TTLs")
            owner.cancel()
            _ = await owner.result
        }
        let start = ContinuousClock.now
        try await trial.eventually { trial.ensemble.node(path) == nil }
        let time = ContinuousClock.now - start
        trial.expect(lifetime.contains(time), "the node is deleted after \(time)")
    }

    private static let stateExpiry = Recipe(name: "state-expires-unless-renewed") { trial in
        try await trial.withSession { zk in
            let flows = ExpiringState(zk, at: "/flows", ttl: .seconds(3))
            func expect(_ expected: [String: [UInt8]], in group: String) async throws {
                let values = try await flows.values(in: group)
                trial.expect(values == expected, "\(group) has \(values), not \(expected)")
            }
            let start = ContinuousClock.now
            try await flows.put("b", [2], in: ["port-2"])
            try await flows.put("a", [1], in: ["port-1", "port-2"])
            let stored = ContinuousClock.now
            try await Task.sleep(until: start + .milliseconds(2700))
            try await expect(["a": [1]], in: "port-1")
            try await expect(["a": [1], "b": [2]], in: "port-2")
            try await flows.put("a", [3], in: ["port-2"])
            try await Task.sleep(until: stored + .milliseconds(3200))
            try await expect([:], in: "port-1")
            try await expect(["a": [3]], in: "port-2")
            try await flows.remove("a", from: ["port-2"])
            try await expect([:], in: "port-2")
        }
    }

    private static let guardGrace = Recipe(name: "guard-cancels-after-grace") { trial in
        try await trial.withSession { zk in
            let grace = Duration.seconds(2)
            let guarded = SessionGuard(zk, grace: grace)
            trial.expect(try await guarded.run { 7 } == 7, "the body's result is lost")
            let task = Task { try await guarded.run { try await untilCancelled() } }
            // A short outage neither ends the body nor shortens the next grace period.
            try await trial.withMemberCutOff(0) { try await Task.sleep(for: .milliseconds(100)) }
            try await Task.sleep(for: grace * 2)
            try await trial.withMemberCutOff(0) {
                await trial.expect(
                    throws: SessionGuard.Loss.graceExpired, after: grace...grace * 1.01, "the guard"
                ) { try await task.value }
            }
            try await zk.waitUntilConnected()
        }
    }

    private static let guardExpiry = Recipe(name: "guard-reports-expiry") { trial in
        try await trial.withSession { zk in
            let task = Task {
                try await SessionGuard(zk).run {
                    // The body may notice the expiry before the guard does.
                    for try await _ in ConfigurationNode(zk, at: "/a", codec: .text).updates {}
                }
            }
            try await trial.pause(upTo: 20)
            trial.ensemble.expire(zk.sessionID)
            do {
                try await task.value
                trial.fail("the guard returns after an expiry")
            } catch SessionGuard.Loss.sessionOver(let reason) {
                trial.expect(reason.code == .sessionExpired, "the reason is \(reason)")
            }
        }
    }
}
