import AviaryClient
import AviaryRecipes

/// Recipes whose nodes have names that the next owner uses too.
extension Recipe {
    static let ownership = [brokenClaim, leases, member, memberID, rendezvous, ownedState]

    private static let brokenClaim = Recipe(name: "broken-claim") { trial in
        let holders = Holders(trial)
        try await takeTurns(trial) { number, zk, _ in
            try await ExclusiveClaim(zk, at: Trial.path / "claim").run("\(number)") { grant in
                try await holders.hold(number, token: grant.token)
                if trial.below(6) == 0 { try await breakLock(grant, zk, trial) }
            }
        }
    }

    /// Two tasks of each session compete as well.
    private static let leases = Recipe(name: "leases", nodesLeft: 2) { trial in
        let leased = Shared<Set<Int>>([])
        try await trial.withMembers { _, zk in
            let blocks = BlockLeases(zk, at: Trial.path)
            let work: @Sendable () async throws -> Void = {
                for _ in 0..<4 {
                    do {
                        let lease = try await blocks.take(from: 0..<2)
                        trial.expect(
                            leased.value.insert(lease.block).inserted, "a block has two owners")
                        try await trial.pause(upTo: 500)
                        expectOwner(zk, of: lease.node, trial)
                        leased.value.remove(lease.block)
                        for _ in 0...trial.below(2) { try await blocks.release(lease) }
                    } catch is BlockLeases.Exhausted {
                        try await trial.pause(upTo: 300)
                    }
                }
            }
            async let other: Void = work()
            _ = try await (work(), other)
            try await trial.checkThatNothingIsHeld(by: zk)
        }
    }

    /// All members want one id. After a deletion, a member gets its node back or is cancelled.
    private static let member = Recipe(name: "member") { trial in
        try await takeTurns(trial) { number, zk, _ in
            do {
                try await MemberGroup(zk, at: Trial.path).withMembership("id", "", whenTaken: .wait)
                { node in
                    if trial.below(3) == 0 { try await trial.deleteAsOperator(node.path) }
                    try await node.setData("\(number)")
                    let isCurrent = {
                        let found = trial.ensemble.node(node.path)
                        return found?.owner == zk.sessionID
                            && found?.data == Array("\(number)".utf8)
                    }
                    try await trial.eventually(isCurrent)
                    try await trial.pause(upTo: 500)
                    trial.expect(
                        isCurrent(), "another member has changed the node of member \(number)")
                }
            } catch RecipeError.nameTaken {
                trial.count("names lost")
            }
        }
    }

    /// One body at a time runs under an id, also while sessions expire.
    private static let memberID = Recipe(name: "member-id", faults: .expiry) { trial in
        let holders = Holders(trial)
        try await takeTurns(trial) { number, zk, _ in
            try await MemberGroup(zk, at: Trial.path).withMembership("id", whenTaken: .wait) { _ in
                try await holders.hold(number)
            }
        }
    }

    private static let rendezvous = Recipe(name: "rendezvous") { trial in
        try await takeTurns(trial) { number, zk, _ in
            let place = Rendezvous(zk, at: Trial.path / "job")
            let isClosed = Shared(false)
            do {
                try await place.untilClosed()
                try await place.whileOpen {
                    async let met = place.meet()
                    try await place.fill("\(number)")
                    let info = try await met
                    trial.expect(info == "\(number)", "member \(number) meets \(info)")
                    try await trial.pause(upTo: 500)
                    expectOwner(zk, of: place.path, trial)
                    guard trial.below(4) == 0 else { return }
                    isClosed.value = true
                    try await trial.deleteAsOperator(place.path)
                    try await trial.eventually { false }
                }
            } catch RecipeError.nameTaken {
                trial.count("names lost")
            } catch RecipeError.gone {
                trial.expect(isClosed.value, "another member has closed the rendezvous")
            }
        }
    }

    private static let ownedState = Recipe(name: "owned-state", nodesLeft: 3) { trial in
        let key = StateKey("key", .first)
        try await trial.withMembers { number, zk in
            let state = OwnedState(zk, at: Trial.path, namespace: "host")
            for _ in 0..<6 {
                do {
                    try await state.set(key, of: "Port", "1", to: "\(number)")
                } catch RecipeError.nameTaken {
                    try await trial.pause(upTo: 300)
                    continue
                }
                try await trial.pause(upTo: 500)
                let value = try await state.value(key, of: "Port", "1")
                trial.expect(
                    value == .init(values: ["\(number)"], owner: zk.sessionID),
                    "the first owner lost its key")
                try await state.remove(key, of: "Port", "1")
            }
            try await trial.checkThatNothingIsHeld(by: zk)
        }
    }

    private static func expectOwner(_ zk: ZooKeeper, of path: Path, _ trial: Trial) {
        trial.expect(
            trial.ensemble.node(path)?.owner == zk.sessionID, "\(path) was taken from its owner")
    }
}
