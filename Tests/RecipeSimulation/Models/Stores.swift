import AviaryClient
import AviaryRecipes

extension Recipe {
    static let stores = [replicatedMap, objectStore, expiringState, ttlNode]

    /// Members take turns to write a few values, so the newest is known. Persistent writes are concurrent.
    private static let replicatedMap = Recipe(name: "map", nodesLeft: 5) { trial in
        let (newest, done, isWriting) = (Shared<[Int: Int]>([:]), Shared(0), Shared(false))
        let maps = Shared<[ReplicatedMap<Int, Int>]>([])
        try await trial.withMembers { number, zk in
            try await ReplicatedMap<Int, Int>.withMap(zk, at: Trial.path) { map in
                try await map.putPersistent(9, number)
                for _ in 0..<3 {
                    try await trial.eventually { !isWriting.value }
                    isWriting.value = true
                    for _ in 0...trial.below(3) {
                        let (key, value) = (trial.below(2), trial.below(2))
                        try await zk.withRetries { try await map.put(key, value) }
                        newest.value[key] = value
                    }
                    isWriting.value = false
                    try await trial.pause(upTo: 100)
                }
                maps.value.append(map)
                try await trial.eventually {
                    maps.value.count == trial.memberCount
                        && maps.value.allSatisfy { $0.entries == map.entries }
                        && map[9] != nil && map.entries.filter { $0.key != 9 } == newest.value
                }
                // Learned entries disappear with their member.
                done.value += 1
                try await trial.eventually { done.value == trial.memberCount }
            }
            try await trial.checkThatNothingIsHeld(by: zk)
        }
    }

    struct Tally: StoredObject, Hashable {
        var id: String
        var count = 0
    }

    private static let objectStore = Recipe(name: "objects", nodesLeft: 2) { trial in
        let (sure, unsure) = (Shared(0), Shared(0))
        try await trial.asOperator { zk in
            try await ObjectStore(zk, at: Trial.path).transaction {
                try await $0.create(Tally(id: "t"))
            }
        }
        try await trial.withMembers { _, zk in
            let store = ObjectStore(zk, at: Trial.path)
            for _ in 0..<4 {
                let isSure = try await unlessUnknown { try await addOne(store, trial) } != nil
                (isSure ? sure : unsure).value += 1
            }
        }
        try await trial.asOperator { zk in
            let count = try await zk.withRetries {
                try await ObjectStore(zk, at: Trial.path).get(Tally.self, "t")?.count ?? -1
            }
            trial.expect(
                (sure.value...sure.value + unsure.value).contains(count),
                "\(count) changes are there of \(sure.value) and \(unsure.value) unsure")
        }
    }

    private static func addOne(_ store: ObjectStore, _ trial: Trial) async throws {
        let early = try await store.get(Tally.self, "t")
        try await store.transaction { transaction in
            var tally = try await transaction.get(Tally.self, "t")
            if trial.bug == .readsBefore, let early { tally = early }
            tally.count += 1
            try await transaction.update(tally)
        }
    }

    /// A value is readable within its time to live, and not after it, give or take the servers' clocks.
    private static let expiringState = Recipe(name: "expiring", faults: .expiry, nodesLeft: 99) {
        trial in
        try await trial.withMembers { _, zk in
            let state = ExpiringState(zk, at: Trial.path, ttl: .seconds(25))
            for step in 0..<3 as Range<UInt8> {
                let start = ContinuousClock.now
                try await state.put("\(zk.sessionID)", [step], in: ["group"])
                let values = try await zk.withRetries { try await state.values(in: "group") }
                trial.expect(
                    values["\(zk.sessionID)"] == [step] || .now - start > .seconds(10),
                    "a value is missing")
            }
            try await Task.sleep(for: .seconds(45))
            let values = try await zk.withRetries { try await state.values(in: "group") }
            trial.expect(values["\(zk.sessionID)"] == nil, "a value outlives its time to live")
        }
    }

    /// The node comes back after a deletion.
    private static let ttlNode = Recipe(name: "ttl-node", hasTightLimits: true, nodesLeft: 10) {
        trial in
        try await trial.withMembers { number, zk in
            let path = Trial.path / "\(number)"
            async let _ = PersistentTTLNode(zk, at: path, ttl: .seconds(2)).run([1])
            try await trial.eventually { trial.ensemble.node(path / "touch") != nil }
            try await trial.asOperator { zk in
                var multi = Multi()
                multi.delete(path / "touch")
                multi.delete(path)
                _ = try? await zk.multi(multi)
            }
            try await trial.eventually { trial.ensemble.node(path)?.data == [1] }
        }
    }
}
