import AviaryClient
import AviarySimulation

extension Trial {
    func beginFaults() {
        if recipe.faults == .scripted { return }
        faultsLeft = below(10)
        repliesToLose = below(6)
        scheduleFault()
    }

    func losesReply(to code: OpCode, of member: Int) -> Bool {
        let isWrite = [.create2, .delete, .setData, .multi].contains(code)
        guard member < memberCount, repliesToLose > 0, below(isWrite ? 5 : 30) == 0 else {
            return false
        }
        repliesToLose -= 1
        note("member \(member) loses the reply to \(code)")
        count("lost replies")
        return true
    }

    func inject(_ fault: SimulatedEnsemble.Fault, milliseconds: Int) {
        note("\(fault) for \(milliseconds) ms")
        ensemble.inject(fault, for: Int64(milliseconds) * 1000)
    }

    /// Returns when an operator has deleted the node, and never deletes a successor with its name.
    func deleteAsOperator(_ path: Path) async throws {
        let czxid = ensemble.node(path)?.czxid
        try await Task {
            try await asOperator { zk in
                while czxid != nil, ensemble.node(path)?.czxid == czxid {
                    _ = try? await zk.delete(path)
                    try await zk.withRetries { try await zk.sync() }
                }
            }
        }.value
        note("an operator has deleted \(path)")
        count("deletions")
    }

    /// The node of the first contender, whose name ends with the lowest sequence number.
    func leaderNode(at path: Path) -> Path? {
        ensemble.descendants(of: path).min {
            $0.lastComponent.suffix(10) < $1.lastComponent.suffix(10)
        }
    }

    private func scheduleFault() {
        guard faultsLeft > 0 else { return }
        let gap = world.timeline.below(world.timeline.oneIn(3) ? 3_000_000 : 100_000)
        world.timeline.schedule(in: gap) { [self] in
            if !isOver { beginFault() }
            faultsLeft -= 1
            scheduleFault()
        }
    }

    private func beginFault() {
        let member = below(memberCount)
        let server = (below(2) == 0 ? ensemble.leader : nil) ?? below(SimulatedEnsemble.size)
        let faults: [SimulatedEnsemble.Fault] = [
            .crash(server: server), .pause(server: server), .partition(server: server),
            .unplug(server: server), .delayRequests(client: member), .delayReplies(client: member),
        ]
        switch below(losesSessions ? 8 : 7) {
        case 6:
            note("the connection of member \(member) breaks")
            cables[member]?.connection.reset()
        case 7:
            guard let zk = sessions[member] else { return }
            note("an operator expires the session of member \(member)")
            deceived.insert(member)
            ensemble.expire(zk.sessionID)
        case let index: inject(faults[index], milliseconds: below(losesSessions ? 12_000 : 3000))
        }
    }
}
