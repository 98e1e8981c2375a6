import AviaryClient
import AviaryRecipes

extension Recipe {
    static let coordination = [
        singleBarrier, doubleBarrier, queue, safeQueue, counter, ids, gate, sessionGuard,
    ]

    /// The barrier closes again right after it has opened.
    private static let singleBarrier = Recipe(name: "single-barrier", faults: .scripted) { trial in
        let wasOpened = Shared(false)
        try await trial.asOperator { zk in
            let barrier = Barrier(zk, at: Trial.path)
            try await barrier.close()
            async let members: Void = trial.withMembers { _, zk in
                try await Barrier(zk, at: Trial.path).wait()
                trial.expect(wasOpened.value, "a member passes a closed barrier")
            }
            try await Task.sleep(for: .seconds(1))
            trial.inject(.delayReplies(client: 0), milliseconds: trial.below(300))
            trial.cables[1]?.connection.reset()
            try await trial.pause(upTo: 300)
            wasOpened.value = true
            try await barrier.open()
            try await barrier.close()
            try await members
        }
    }

    /// Two rounds on one path. Sessions stay: a member that lost one would be missed in the next round.
    private static let doubleBarrier = Recipe(name: "barrier") { trial in
        let (come, done) = (Shared(0), Shared(0))
        try await trial.withMembers { number, zk in
            for round in 1...2 {
                try await trial.pause(upTo: 100)
                come.value += 1
                let count = trial.memberCount - (trial.bug == .countsShort ? 1 : 0)
                try await DoubleBarrier(zk, at: Trial.path, count: count).run {
                    trial.note("member \(number) has entered")
                    trial.expect(
                        come.value >= round * trial.memberCount,
                        "member \(number) enters with \(come.value)")
                    if trial.bug == .leavesEarly { return }
                    try await trial.pause(upTo: 100)
                    done.value += 1
                }
                trial.note("member \(number) has left")
                trial.expect(
                    done.value >= round * trial.memberCount,
                    "member \(number) leaves after \(done.value)")
                try await trial.checkThatNothingIsHeld(by: zk)
            }
        }
    }

    /// Nodes with several items each, as Curator's `putMulti` writes them.
    private static func fillQueue(_ trial: Trial, nodes: Int, items: Int) async throws {
        try await trial.asOperator { zk in
            try await zk.create(Trial.path)
            for node in 0..<nodes {
                let frames: [UInt8] = (0..<items).flatMap {
                    [1, 0, 0, 0, 1, UInt8(node * items + $0)]
                }
                try await zk.create(
                    Trial.path / "queue-", [0, 1, 0, 1] + frames + [2], mode: .persistentSequential)
            }
        }
    }

    /// There are enough items for all, and each is taken at most once, the oldest first.
    private static let queue = Recipe(name: "queue", nodesLeft: 2) { trial in
        let taken = Shared<Set<UInt8>>([])
        try await fillQueue(trial, nodes: 2, items: trial.memberCount)
        try await trial.withMembers { _, zk in
            let queue = DistributedQueue(zk, at: Trial.path, layout: .curator, codec: .bytes)
            var previous = -1
            for _ in 0..<2 {
                guard let item = try await unlessUnknown({ try await queue.take()[0] }) else {
                    continue
                }
                trial.expect(taken.value.insert(item).inserted, "item \(item) is taken twice")
                trial.expect(item > previous, "item \(item) comes after \(previous)")
                previous = Int(item)
            }
        }
    }

    /// Each item is completed exactly once, though consumers fail.
    private static let safeQueue = Recipe(name: "safe-queue") { trial in
        struct Failure: Error {}
        let begun = Shared<Set<[UInt8]>>([])
        try await fillQueue(trial, nodes: 2, items: trial.memberCount)
        try await trial.withMembers { _, zk in
            let queue = DistributedQueue(zk, at: Trial.path, layout: .curator, codec: .bytes)
            var completed = 0
            while completed < 2 {
                do {
                    try await queue.withNext(takenAt: "/taken") { item in
                        trial.expect(
                            begun.value.insert(item).inserted, "item \(item) is processed twice")
                        try await trial.pause(upTo: 500)
                        guard trial.below(3) == 0 else { return }
                        begun.value.remove(item)
                        throw Failure()
                    }
                    completed += 1
                } catch is Failure {
                    trial.count("items returned")
                }
            }
        }
    }

    private static let counter = Recipe(name: "counter") { trial in
        let sums = Shared<Set<Int64>>([])
        try await trial.withMembers { _, zk in
            for _ in 0..<4 {
                guard
                    let sum = try await unlessUnknown({
                        try await SharedCounter(zk, at: Trial.path).add(1)
                    })
                else { continue }
                trial.expect(sums.value.insert(sum).inserted, "two additions return \(sum)")
                trial.expect(sum <= 4 * trial.memberCount, "an addition counts twice")
            }
        }
    }

    private static let ids = Recipe(name: "ids", faults: .expiry) { trial in
        let given = Shared<Set<Int64>>([])
        try await trial.withMembers { _, zk in
            let ids = IDBlocks(SharedCounter(zk, at: Trial.path), size: 3)
            try await withThrowingDiscardingTaskGroup { group in
                for _ in 0..<10 {
                    group.addTask {
                        try await trial.sometimesCancelling {
                            let id = try await ids.next()
                            trial.expect(given.value.insert(id).inserted, "id \(id) is given twice")
                        }
                    }
                }
            }
        }
    }

    private static let gate = Recipe(name: "gate", faults: .expiry) { trial in
        let (passed, unknown) = (Shared(0), Shared(0))
        if trial.below(2) == 0 {
            try await trial.asOperator { try await $0.create(Trial.path) }
            try await Task.sleep(for: .seconds(115))
        }
        let start = ContinuousClock.now
        try await trial.withMembers { _, zk in
            let passage = try await unlessUnknown {
                try await PeriodicGate(zk, at: Trial.path, every: .seconds(90)).pass()
            }
            if passage == nil {
                unknown.value += 1
            } else if passage == .passed {
                passed.value += 1
            }
        }
        // The servers' clocks differ by up to 25 seconds.
        trial.expect(
            passed.value <= 1 || .now - start > .seconds(65), "two members pass in one period")
        trial.expect(
            passed.value + unknown.value > 0 || trial.counts["losses"] != nil, "nobody passes")
    }

    private static let sessionGuard = Recipe(name: "guard", faults: .expiry) { trial in
        try await trial.withMembers { _, zk in
            try await SessionGuard(zk, grace: .seconds(1)).run {
                for _ in 0..<50 {
                    try await Task.sleep(for: .milliseconds(100))
                    do throws(ClientError) {
                        try await zk.waitUntilConnected(timeout: .milliseconds(1100))
                    } catch {
                        trial.expect(error.code != .timedOut, "the work outlasts its grace period")
                    }
                }
            }
        }
    }
}
