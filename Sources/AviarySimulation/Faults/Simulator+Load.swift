import AviaryCore
import AviaryWire
import DequeModule
import NIOCore
import Zab

/// Load-only runs, which limit capacity instead of injecting faults; see `Knobs.hasOnlyLoad`.
extension Simulator {
    /// Usually starts a bulk load, and may add a disturbance that a healthy ensemble must tolerate.
    func addLoad() {
        if !oneIn(3) { bulkLoadUntil = min(faultsEnd, now + upTo(Int64(2 * knobs.faultGap))) }
        // A member that drains is about to stop, so a second disturbance could cost the quorum.
        guard isServing, let leader,
            members.allSatisfy({ $0.pausedUntil == nil && $0.server?.core.isDraining == false })
        else { return }
        let learner = (leader + 1 + random.below(members.count - 1)) % members.count
        switch random.below(4) {
        case 0 where knobs.drains && oneIn(2): carryOut(.drain(.member(learner)))
        case 0: stop(learner)
        case 1: replaceDisk(of: learner, by: .empty)
        case 2: pauseAll(for: upTo(Self.maximumJointPause))
        default: break
        }
    }

    /// The maximum time for which all members are paused together. This time plus the delay of a
    /// slow link's backlog stays below `syncLimit`.
    private static let maximumJointPause: Int64 = 4_000_000

    private func pauseAll(for length: Int64) {
        // Do not pause a server whose timeouts are still deferred after an earlier pause. Servers
        // do not extend that grace period, or a CPU-starved server would never act on its timeouts.
        if members.contains(where: { $0.server?.timer.isInGrace == true }) { return }
        // The pause adds to a slow learner's lag, and beyond `syncLimit` the leader must drop it.
        if length + applyBacklog > knobs.syncLimit * knobs.tick * 2 / 3 { return }
        // A step that is still running would make its member resume later than the others.
        let start = members.map(\.busyUntil).reduce(now, max)
        for member in members { pause(member.index, until: start + length + upTo(50_000)) }
    }

    /// How long the slowest learner needs to apply what has been committed.
    private var applyBacklog: Int64 {
        let applied = checker.replicas.map { checker.ledger[$0.tree].count }.min() ?? 0
        let bytes = (checker.history.entries.count - applied) * Knobs.largeValueBytes
        return Int64(bytes * knobs.learnerMicrosecondsPerByte)
    }

    /// Keeps a member busy for the simulated processing time of its last step's transactions.
    /// Preparing a transaction costs half as much as applying it.
    func charge(_ server: LiveServer, appended: [Proposal]) {
        let isLeading = server.core.role == .leading
        let cost = isLeading ? knobs.leaderMicrosecondsPerByte : knobs.learnerMicrosecondsPerByte
        var bytes = isLeading ? appended.reduce(0) { $0 + $1.bytes.readableBytes } / 2 : 0
        server.unapplied += appended
        while let first = server.unapplied.first, first.zxid <= server.last {
            bytes += server.unapplied.removeFirst().bytes.readableBytes
        }
        guard cost * bytes > 0 else { return }
        let member = members[server.member]
        member.busyUntil = max(member.busyUntil, now) + Int64(cost * bytes)
        schedule(.resume(member.index), at: member.busyUntil)
    }

    /// Checks that, in a load-only run, no member steps down or abandons an attempt to join once
    /// the first leader serves. A handover must succeed at the first attempt.
    func checkUndisturbed(_ report: QuorumPeer.Report, of server: LiveServer) {
        guard knobs.hasOnlyLoad, case .steppedDown(let reason) = report, now > 4 * knobs.tick,
            !reason.isPlanned
        else { return }
        fail(.loadCausesNoElection, "\(members[server.member].id) steps down: \(reason)")
    }
}
