import AviaryClient
import AviaryRecipes

/// What the table of a lock's guarantees says about time.
extension Recipe {
    static let timing = [unconfirmedHold, reconnectingHold, recreatedMember, sharedConfirmation]

    /// Half a timeout without a confirmation ends the body, before another client can hold.
    private static let unconfirmedHold = Recipe(
        name: "unconfirmed", faults: .scripted, nodesLeft: 5
    ) { trial in
        let started = Shared<Set<Int>>([])
        try await trial.withMembers { number, zk in
            guard started.value.insert(number).inserted else { return }
            let timeout = zk.negotiatedTimeout
            let body: @Sendable (Grant) async throws -> Void = { grant in
                try await trial.pause(upTo: 3000)
                let start = ContinuousClock.now
                trial.inject(.delayReplies(client: number), milliseconds: 20_000)
                try? await trial.eventually { false }
                let time = ContinuousClock.now - start
                trial.expect(
                    time > timeout * 0.3 && time < timeout * 0.51,
                    "the body ends after \(time) of \(timeout)")
                trial.expect(!grant.isValid, "the grant outlives its body")
            }
            do {
                let path = Trial.path / "\(number)"
                if number == 0 {
                    try await ExclusiveClaim(zk, at: path).run("", body)
                } else {
                    try await Lock(zk, at: path).withLock(body)
                }
                trial.fail("a lost lock is not reported")
            } catch RecipeError.lockLost(nil) {
                trial.count("locks lost")
            }
        }
    }

    /// A connection that breaks and comes back ends the body only if the options say so.
    private static let reconnectingHold = Recipe(
        name: "reconnecting", faults: .scripted, nodesLeft: 5
    ) { trial in
        try await trial.withMembers { number, zk in
            let options = LockOptions(whenSuspended: number == 0 ? .cancel : .continue)
            do {
                try await Lock(zk, at: Trial.path / "\(number)", options: options).withLock {
                    grant in
                    try await trial.pause(upTo: 3000)
                    trial.cables[number]?.connection.reset()
                    try await Task.sleep(for: zk.negotiatedTimeout)
                    try grant.check()
                }
                trial.expect(number != 0, "the body outlives its connection")
            } catch RecipeError.lockLost(let reason) {
                trial.expect(
                    number == 0 && reason?.code == .connectionLost,
                    "member \(number) loses its lock")
            }
            try await trial.checkThatNothingIsHeld(by: zk)
        }
    }

    /// A member keeps its id even if its node is deleted before each periodic confirmation.
    private static let recreatedMember = Recipe(
        name: "recreated", faults: .scripted, nodesLeft: 1
    ) { trial in
        try await trial.withMembers { number, zk in
            guard number == 0 else { return }
            do {
                try await MemberGroup(zk, at: Trial.path).withMembership("a") { member in
                    trial.cables[0]?.connection.reset()
                    let end = ContinuousClock.now + zk.negotiatedTimeout * 0.6
                    try await trial.asOperator { other in
                        while ContinuousClock.now < end {
                            try await other.retrying(conflicts: [.noNode]) {
                                () throws(ClientError) in
                                try await other.delete(member.path)
                            }
                            trial.count("deletions")
                        }
                    }
                }
            } catch RecipeError.lockLost {
                trial.fail("a member that keeps recreating its node loses its id")
            }
        }
    }

    /// One sync confirms all that a session holds.
    private static let sharedConfirmation = Recipe(
        name: "confirmations", faults: .scripted, nodesLeft: 10
    ) { trial in
        try await trial.withMembers { number, zk in
            guard number == 0 else { return }
            try await LockSet(zk, at: (0..<10).map { Trial.path / "\($0)" }).withLocks { _ in
                trial.cables[0]?.connection.reset()
                try await Task.sleep(for: zk.negotiatedTimeout)
                let syncs = Shared(0)
                trial.cables[0]?.losesReply = { code in
                    if code == .sync { syncs.value += 1 }
                    return false
                }
                try await Task.sleep(for: zk.negotiatedTimeout)
                let expected = zk.negotiatedTimeout / zk.holderTimers.confirmationInterval
                trial.expect(
                    abs(Double(syncs.value) - expected) < 1.1, "\(syncs.value) syncs in one timeout"
                )
            }
        }
    }
}
