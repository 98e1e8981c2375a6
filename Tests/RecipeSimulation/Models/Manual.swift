import AviaryClient
import AviaryRecipes

/// The manual's examples as they stand, with nothing around them but a repeatable `withSessionRenewal`.
extension Recipe {
    static let manual = [steadyService, service, brokenLead, bareCounter, rounds]

    /// No outage that a session survives restarts the service, or moves its lead.
    private static let steadyService = Recipe(name: "steady-service") { trial in
        try await Service(trial, isDisturbed: false).run()
    }

    private static let service = Recipe(name: "service", faults: .expiry) { trial in
        try await Service(trial, isDisturbed: true).run()
    }

    /// An operator deletes the node of a leader that writes without a pause.
    private static let brokenLead = Recipe(name: "broken-lead", faults: .expiry) { trial in
        let broken = Shared<Set<Int>>([])
        try await trial.asOperator { try await $0.ensurePath("/config") }
        try await trial.withMembers { number, zk in
            let snippets = Snippets(zk: zk)
            try await snippets.leader { grant in
                guard broken.value.insert(number).inserted else { return }
                Task { try await trial.deleteAsOperator(grant.node) }
                while true { try await snippets.fencedWrite(grant, []) }
            }
        }
    }

    /// Nothing catches an unknown outcome, or the lost reply to a read.
    private static let bareCounter = Recipe(name: "bare-counter") { trial in
        let (calls, sums) = (Shared(0), Shared<Set<Int64>>([]))
        try await trial.withMembers { _, zk in
            for _ in 0..<3 {
                calls.value += 1
                let sum = try await Snippets(zk: zk).count()
                trial.expect(sums.value.insert(sum).inserted, "two additions return \(sum)")
                trial.expect(sum <= calls.value, "an addition counts twice")
                do throws(ClientError) {
                    _ = try await zk.getData("/visits")
                } catch {
                    trial.fail("a read is not repeated after \(error)")
                }
            }
        }
        trial.expect(trial.counts["losses"] == nil, "a lost reply closes a healthy session")
    }

    /// A member whose body has thrown does not run ahead.
    private static let rounds = Recipe(name: "rounds") { trial in
        let (entered, arrived) = (Shared([0, 0, 0]), Shared([1, 1, 1]))
        try await trial.withMembers { number, zk in
            try await withThrowingDiscardingTaskGroup { group in
                for place in 0..<3 where place % trial.memberCount == number {
                    group.addTask {
                        var snippets = Snippets(zk: zk)
                        snippets.computePart = {
                            entered.value[place] += 1
                            let round = entered.value[place]
                            trial.expect(
                                arrived.value.allSatisfy { $0 >= round },
                                "member \(place) enters round \(round) alone")
                            try await trial.pause(upTo: 300)
                            arrived.value[place] += 1
                            guard trial.below(3) == 0 else { return }
                            trial.count("bodies failed")
                            throw Snippets.PartFailed()
                        }
                        try await snippets.rounds()
                    }
                }
            }
        }
    }
}
