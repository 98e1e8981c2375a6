import AviaryClient
import AviaryRecipes

/// How a wait ends other than by success.
extension Recipe {
    static let waits = [timeouts, cancelledTake, cancelledHolder, closedRendezvous]

    private typealias Wait = @Sendable (ZooKeeper, Duration) async throws -> Void

    private static let blockedWaits: KeyValuePairs<String, Wait> = [
        "a lock": { try await Lock($0, at: "/lock").withLock(timeout: $1) { _ in } },
        "a lock set": {
            try await LockSet($0, at: ["/a", "/lock"]).withLocks(timeout: $1) { _ in }
        },
        "a claim": { try await ExclusiveClaim($0, at: "/claim").run("", timeout: $1) { _ in } },
        "a barrier": { try await Barrier($0, at: "/barrier").wait(timeout: $1) },
        "a double barrier": { try await DoubleBarrier($0, at: "/b", count: 2).run(timeout: $1) {} },
    ]

    private static let timeouts = Recipe(name: "timeout-leaves-no-node") { trial in
        try await trial.withSessions { holder, zk in
            try await Barrier(holder, at: "/barrier").close()
            try await ExclusiveClaim(holder, at: "/claim").run("") { _ in
                try await Lock(holder, at: "/lock").withLock { _ in
                    for (name, wait) in blockedWaits {
                        for timeout in [0, 1, 20, 50, 200].map(Duration.milliseconds) {
                            await trial.expect(
                                throws: RecipeError.timedOut,
                                after: timeout...timeout + .milliseconds(300), name
                            ) { try await wait(zk, timeout) }
                            let left = try await zk.getEphemerals()
                            trial.expect(left.isEmpty, "\(name) leaves \(left) after \(timeout)")
                        }
                    }
                }
            }
        }
    }

    private static let cancelledTake = Recipe(name: "cancelled-take-leaves-item") { trial in
        try await trial.withSession { zk in
            let queue = DistributedQueue(zk, at: "/q")
            let consumer = Task { try await queue.take() }
            try await Task.sleep(for: .seconds(1))
            consumer.cancel()
            if case .success = await consumer.result { trial.fail("a cancelled take returns") }
            try await queue.put("a")
            try await Task.sleep(for: .seconds(1))
            trial.expect(try await queue.items() == ["a"], "a cancelled take removes an item")
        }
    }

    /// Ctrl-C has to end a program whose servers are gone, within one session timeout.
    private static let cancelledHolder = Recipe(name: "cancelled-holder-ends-offline") { trial in
        let isHeld = Shared(false)
        let timeout = Duration.seconds(2)
        let holder = Task {
            try await trial.withSession(timeout: timeout) { zk in
                try await Lock(zk, at: "/lock").withLock { _ in
                    isHeld.value = true
                    try await untilCancelled()
                }
            }
        }
        try await trial.eventually { isHeld.value }
        try await trial.withMemberCutOff(0) {
            if trial.below(2) == 0 { try await trial.pause(upTo: 100) }
            let start = ContinuousClock.now
            holder.cancel()
            if case .success = await holder.result { trial.fail("a cancelled holder returns") }
            let time = ContinuousClock.now - start
            trial.expect(time < timeout * 1.01, "a cancelled holder ends after \(time)")
        }
    }

    private static let closedRendezvous = Recipe(name: "closed-rendezvous-fails-worker") { trial in
        try await trial.withSessions { one, other in
            let rendezvous = Rendezvous(one, at: "/job")
            try await rendezvous.open()
            let worker = Task { try await Rendezvous(other, at: "/job").meet() }
            // The worker has to have seen it open.
            try await Task.sleep(for: .seconds(1))
            try await rendezvous.close()
            await trial.expect(
                throws: RecipeError.gone("/job"), after: .zero ... .milliseconds(100), "the worker"
            ) { _ = try await worker.value }
        }
    }
}
