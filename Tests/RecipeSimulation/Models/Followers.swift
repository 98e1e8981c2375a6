import AviaryClient
import AviaryRecipes

/// Recipes that follow what an operator writes. Each reader must arrive at the last state.
extension Recipe {
    static let followers = [
        cache, group, discovery, configuration, readyConfiguration, oneObject, accounts,
    ]

    private static let lastStep = 12

    /// Writes step 0, and the others while members read.
    private static func follow(
        _ trial: Trial, write: @escaping @Sendable (ZooKeeper, _ step: Int) async throws -> Void,
        read: @escaping @Sendable (ZooKeeper) async throws -> Void
    ) async throws {
        try await trial.asOperator { zk in
            try await zk.create(Trial.path)
            try await write(zk, 0)
            async let members: Void = trial.withMembers { _, zk in try await read(zk) }
            for step in 1...lastStep {
                if trial.below(2) == 0 { try await trial.pause(upTo: 300) }
                try await zk.withRetries { try await write(zk, step) }
            }
            try await members
        }
    }

    /// Reads slowly until `isLast` accepts a value.
    private static func read<Value>(
        _ updates: Updates<Value>, _ trial: Trial, isLast: (Value) -> Bool
    ) async throws {
        for try await value in updates {
            if isLast(value) { return }
            if trial.below(3) == 0 { try await trial.pause(upTo: 500) }
        }
        try Task.checkCancellation()
        trial.fail("the updates end before the last value")
    }

    private static let cache = Recipe(
        name: "cache", faults: .expiry, hasTightLimits: true, nodesLeft: 7
    ) { trial in
        let end = Trial.path / "end"
        try await follow(trial) { zk, step in
            let path =
                step == lastStep ? end : Trial.path / "\(trial.below(2))" / "\(trial.below(2))"
            if path != end, trial.below(3) == 0 { return try await zk.deleteGuaranteed(path) }
            try await ConfigurationNode(zk, at: path).store("\(step)")
        } read: { zk in
            try await TreeCache.withCache(zk, of: Trial.path) { cache in
                var replayed: [Path: [UInt8]] = [:]
                try await read(cache.updates, trial) { update in
                    for change in update.changes {
                        trial.expect(
                            replayed[change.path] == change.old?.data,
                            "a change has the wrong old value")
                        replayed[change.path] = change.new?.data
                    }
                    trial.expect(
                        replayed == update.snapshot.nodes.mapValues(\.data), "a change is missing")
                    let paths = [Trial.path] + trial.ensemble.descendants(of: Trial.path)
                    return replayed[end] != nil && !update.snapshot.isStale
                        && replayed.count == paths.count
                        && paths.allSatisfy { replayed[$0] == trial.ensemble.node($0)?.data }
                }
            }
        }
    }

    /// Ten members leave in one transaction.
    private static let group = Recipe(name: "group", faults: .expiry, hasTightLimits: true) {
        trial in
        let paths = (0..<10).map { Trial.path / "\($0)" }
        try await follow(trial) { zk, step in
            var multi = Multi()
            if step == 0 { for path in paths { multi.create(path, mode: .ephemeral) } }
            if step == lastStep, try await zk.linearizable(.exists(paths[0])) != nil {
                for path in paths { multi.delete(path) }
            }
            if !multi.isEmpty { try await zk.multi(multi) }
        } read: { zk in
            try await read(MemberGroup(zk, at: Trial.path).changes, trial) { members in
                trial.expect(
                    members.count % 10 == 0, "the group never had \(members.count) members")
                return members.isEmpty
            }
        }
    }

    private static let discovery = Recipe(name: "discovery", faults: .expiry, nodesLeft: 2) {
        trial in
        try await follow(trial) { zk, step in
            var instance = ServiceInstance("web", id: "static", port: Int32(step))
            instance.kind = .static
            try await ServiceRegistry(zk, at: Trial.path).register(instance)
        } read: { zk in
            let (registry, own) = (ServiceRegistry(zk, at: Trial.path), ServiceInstance("web"))
            try await registry.withProvider(of: "web") { provider in
                try await registry.withInstance(own) { _ in
                    try await read(provider.updates, trial) {
                        $0.enabled.contains { $0.id == own.id }
                    }
                }
                try await read(provider.updates, trial) {
                    $0.enabled.map(\.port) == [Int32(lastStep)]
                }
            }
        }
    }

    private static let configuration = Recipe(
        name: "configuration", faults: .expiry, hasTightLimits: true, nodesLeft: 1
    ) { trial in
        try await follow(trial) { zk, step in
            try await ConfigurationNode(zk, at: Trial.path / "value", codec: .json).store(step)
        } read: { zk in
            var newest = 0
            try await read(
                ConfigurationNode<Int>(zk, at: Trial.path / "value", codec: .json).updates, trial
            ) {
                trial.expect($0?.value ?? -1 >= newest, "the value goes back from \(newest)")
                newest = $0?.value ?? -1
                return newest == lastStep
            }
        }
    }

    private static let readyConfiguration = Recipe(
        name: "ready", faults: .expiry, hasTightLimits: true, nodesLeft: 4
    ) { trial in
        try await follow(trial) { zk, step in
            let data = [UInt8(step)]
            try await ReadyConfiguration(zk, at: Trial.path).publish([
                "a": data, "b": data, "\(step)": data,
            ])
        } read: { zk in
            try await read(ReadyConfiguration(zk, at: Trial.path).updates, trial) {
                trial.expect(
                    $0.entries.count == 3 && Set($0.entries.values).count == 1,
                    "a mixed configuration")
                return $0.entries["a"] == [UInt8(lastStep)]
            }
        }
    }

    /// Three tasks share the watch of one store, and some are cancelled.
    private static let oneObject = Recipe(
        name: "one-object", faults: .expiry, hasTightLimits: true, nodesLeft: 2
    ) { trial in
        try await follow(trial) { zk, step in
            try await ConfigurationNode(zk, at: Trial.path / "Tally" / "t", codec: .json).store(
                Tally(id: "t", count: step))
        } read: { zk in
            let updates = ObjectStore(zk, at: Trial.path).updates(of: Tally.self, "t")
            try await withThrowingDiscardingTaskGroup { group in
                for _ in 0..<3 {
                    group.addTask {
                        try await trial.sometimesCancelling {
                            try await read(updates, trial) { $0.count == lastStep }
                        }
                    }
                }
            }
        }
    }

    /// Each transaction moves an amount between two accounts, which it may open or close.
    private static let accounts = Recipe(
        name: "accounts", faults: .expiry, hasTightLimits: true, nodesLeft: 99
    ) { trial in
        try await follow(trial) { zk, step in
            let store = ObjectStore(zk, at: Trial.path)
            while try await unlessUnknown({ try await transfer(step, zk, store, trial) }) == nil {}
        } read: { zk in
            try await read(ObjectStore(zk, at: Trial.path).updates(ofAll: Tally.self), trial) {
                all in
                trial.expect(all.reduce(0) { $0 + $1.count } == 100, "half a transaction: \(all)")
                return all.contains { $0.id == "\(lastStep)" }
            }
        }
    }

    private static func transfer(_ step: Int, _ zk: ZooKeeper, _ store: ObjectStore, _ trial: Trial)
        async throws
    {
        try await zk.sync()
        var all = try await store.all(Tally.self).shuffled()
        if all.contains(where: { $0.id == "\(step)" }) { return }
        let source = all.popLast()
        try await store.transaction { transaction in
            var amount = source?.count ?? 100
            if let source, trial.below(3) == 0 {
                try await transaction.delete(Tally.self, source.id)
            } else if let source {
                amount = 1 + trial.below(20)
                try await transaction.update(Tally(id: source.id, count: source.count - amount))
            }
            if let target = all.last, step < lastStep, trial.below(2) == 0 {
                try await transaction.update(Tally(id: target.id, count: target.count + amount))
            } else {
                try await transaction.create(Tally(id: "\(step)", count: amount))
            }
        }
    }
}
