import AviaryClient
import AviaryRecipes

/// The manual's examples, with the functions that they leave to the reader.
///
/// `ManualTests` checks that the code between `// page:` and `// end` is on that page.
struct Snippets: Sendable {
    struct PartFailed: Error {}

    let zk: ZooKeeper
    var address = ""
    var plan: @Sendable (Int64) async throws -> String = { _ in "" }
    var send: @Sendable (String) async throws -> Void = { _ in }
    var removeOldEntries: @Sendable () async throws -> Void = {}
    var computePart: @Sendable () async throws -> Void = {}
    var apply: @Sendable (any Sendable) -> Void = { _ in }

    private func nextPlan(term: Int64) async throws -> String { try await plan(term) }

    func service() async throws {
        // page: Recovery.md
        let registry = ServiceRegistry(zk, at: "/app/discovery")
        try await registry.withInstance(ServiceInstance("web", address: address, port: 8080)) { _ in
            try await withThrowingDiscardingTaskGroup { group in
                group.addTask {
                    try await zk.withRetries(.includingLostLocks) {
                        try await LeaderLatch(zk, at: "/app/leader").run { grant in
                            try await zk.ensurePath("/app/plan")
                            while true {
                                var multi = Multi()
                                grant.fence(&multi)
                                multi.setData("/app/plan", try await nextPlan(term: grant.token))
                                try await zk.withRetries { try await zk.multi(multi) }
                            }
                        }
                    }
                }
                group.addTask {
                    let letters = DistributedQueue(zk, at: "/app/letters")
                    try await zk.withRetries(.includingLostLocks) {
                        while true {
                            try await letters.withNext(takenAt: "/app/letters-taken") { letter in
                                try await send(letter)
                            }
                            do {
                                try await SharedCounter(zk, at: "/app/sent").add(1)
                            } catch RecipeError.outcomeUnknown {
                                // Counted once or not at all. A retry could count it twice.
                            }
                        }
                    }
                }
                group.addTask {
                    try await PeriodicGate(zk, at: "/app/nightly", every: .seconds(86_400)).run {
                        try await removeOldEntries()
                    }
                }
                group.addTask {
                    try await registry.withProvider(of: "web") { provider in
                        for try await instances in provider.updates { apply(instances) }
                    }
                }
                group.addTask {
                    try await TreeCache.withCache(zk, of: "/app/routes") {
                        cache in
                        for try await update in cache.updates { apply(update.snapshot) }
                    }
                }
            }
        }
        // end
    }

    func leader(_ lead: @escaping @Sendable (Grant) async throws -> Void) async throws {
        // page: Leaders.md
        try await LeaderLatch(zk, at: "/scheduler/leader").run(lead)
        // end
    }

    func fencedWrite(_ grant: Grant, _ bytes: [UInt8]) async throws {
        // page: Locks.md
        var multi = Multi()
        grant.fence(&multi)
        multi.setData("/config", bytes)
        try await zk.multi(multi)
        // end
    }

    func count() async throws -> Int64 {
        // page: BarriersQueuesAndCounters.md
        let total = try await SharedCounter(zk, at: "/visits").add(1)
        // end
        return total
    }

    func rounds() async throws {
        // page: BarriersQueuesAndCounters.md
        let barrier = DoubleBarrier(zk, at: "/jobs/7", count: 3)
        for round: Int64 in 1...3 {
            do {
                try await barrier.run(round: round) { try await computePart() }
            } catch is PartFailed {
                // This member waits for the others in the next round.
            }
        }
        // end
    }
}
