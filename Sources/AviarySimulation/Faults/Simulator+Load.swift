import AviaryCore
import AviaryWire
import DequeModule
import NIOCore
import Zab

/// Runs without faults, in which only capacity is short; see `Knobs.hasOnlyLoad`.
extension Simulator {
    /// Starts a bulk load, and one event that a healthy ensemble must ride out.
    func addLoad() {
        if !oneIn(3) { bulkLoadUntil = min(faultsEnd, now + upTo(Int64(2 * knobs.faultGap))) }
        guard isServing, let leader, members.allSatisfy({ $0.pausedUntil == nil }) else { return }
        let learner = (leader + 1 + random.below(members.count - 1)) % members.count
        switch random.below(4) {
        case 0: stop(learner)
        case 1: replaceDisk(of: learner, by: .empty)
        case 2: pauseAll(for: upTo(Self.maximumJointPause))
        default: break
        }
    }

    /// With the backlog of a narrow link, this stays below `syncLimit`.
    private static let maximumJointPause: Int64 = 4_000_000

    private func pauseAll(for length: Int64) {
        // A server grants itself one grace period at a time, or a starved one would never act.
        if members.contains(where: { $0.server?.timer.isInGrace == true }) { return }
        // A step that is still running would make its member resume later than the others.
        let start = members.map(\.busyUntil).reduce(now, max)
        for member in members { pause(member.index, until: start + length + upTo(50_000)) }
    }

    /// Keeps a member busy for as long as the transactions of its last step take. Preparing one
    /// costs half as much as applying it.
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

    /// Once the first leader serves, no member may give up a role or an attempt to join.
    func checkUndisturbed(_ report: QuorumPeer.Report, of server: LiveServer) {
        guard knobs.hasOnlyLoad, case .steppedDown(let reason) = report, now > 4 * knobs.tick
        else { return }
        fail(.loadCausesNoElection, "\(members[server.member].id) steps down: \(reason)")
    }
}
