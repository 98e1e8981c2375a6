import AviaryCore
import AviaryWire

/// Where runs of transactions end must make no difference, so the simulator decides it at random.
extension Simulator {
    /// Ends the core's open run after a step. A real loop first reads its other sockets, so the run may
    /// also stay open for the steps of the next moments.
    func scheduleEndOfRun(_ server: LiveServer) {
        guard server.core.openRunCount > 0 else { return }
        if oneIn(2) {
            server.core.endRun(into: &server.effects)
        } else {
            schedule(.endRun(server.member, life: server.life), in: upTo(Int64(knobs.linkDelay)))
        }
    }

    func endRun(of server: LiveServer) {
        step(server) { core, _, effects in core.endRun(into: &effects) }
    }

    /// Cuts a run into pieces. Injected bugs change single transactions, so they get runs of one.
    func cut(_ run: ProposalRun) -> [ProposalRun] {
        let isAlone = knobs.runBytes == 1 || sabotage != nil
        var (rest, pieces) = (run, [ProposalRun]())
        while rest.count > 1, isAlone || oneIn(3) {
            pieces.append(rest.removeFirst(isAlone ? 1 : 1 + random.below(rest.count - 1)))
        }
        if rest.count > 1 { statistics[.longRuns] += 1 }
        return pieces + [rest]
    }

    func cut(_ message: LeaderMessage) -> [LeaderMessage] {
        switch message {
        case .proposals(let run): cut(run).map { .proposals($0) }
        case .informs(let run): cut(run).map { .informs($0) }
        default: [message]
        }
    }
}
