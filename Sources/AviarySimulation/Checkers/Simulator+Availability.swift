import AviaryCore
import AviaryWire
import DequeModule
import Zab

/// The state that the availability checks keep between probes.
struct AvailabilityChecker {
    /// When a fault last began or ended.
    var changedAt: Int64 = 0
    var faults: [Bool] = []
    /// When a leader stepped down for a priority, until the next one serves.
    var handedOverAt: Int64?
    /// The version of the latest configuration, to detect a reconfiguration that began and ended
    /// between two probes.
    var version: Zxid?
    /// The number of link cuts and pauses so far, to detect one that ended and began again between
    /// two probes.
    var interruptions = 0
    /// Whether no fault was active just before `changedAt`.
    var hadOneFault = false
    /// The last transaction that a healthy majority was asked to commit, and when.
    var awaited: (zxid: Zxid, since: Int64)?
    /// The last probe that saw a new commit.
    var committedAt: Int64 = 0
    /// The number of committed transactions at each recent probe.
    var commits: Deque<(count: Int, time: Int64)> = []
}

/// The timing guarantees, checked while faults are active. Times are in microseconds.
extension Simulator {
    private static let probeInterval: Int64 = 250_000
    static let progressLimit: Int64 = 3_000_000
    /// The default `leaderTimeout`.
    private static let noticeTime: Int64 = 1_500_000

    func probeAvailability() {
        schedule(.probe, in: Self.probeInterval)
        let faults =
            members.flatMap { self.faults(of: $0) + [$0.membership?.proposed != nil] }
            + members.indices.flatMap { one in
                members.indices.map { network.isCut(from: one, to: $0, at: now) }
            }
        let version = members.compactMap { $0.membership?.committed.version }.max()
        let interruptions = statistics[.cuts] + statistics[.pauses]
        if interruptions != availability.interruptions || faults != availability.faults
            || version != availability.version
        {
            availability.changedAt = now
            availability.hadOneFault = !availability.faults.contains(true)
        }
        availability.faults = faults
        availability.version = version
        availability.interruptions = interruptions
        for member in members { probeDisks(of: member) }
        checkHandOver()
        checkLag()
        let majority = knobs.hasOnlyLoad ? nil : majorityThatMustServe
        for client in clients { client.service.probe(client, majority: majority, in: self) }
        // In a load-only run, progress is not checked: slow links and long steps may delay a commit
        // by any amount.
        guard now - availability.changedAt > Self.progressLimit, !knobs.hasOnlyLoad else {
            availability.awaited = nil
            return
        }
        checkMinority()
        checkProgress(of: majority)
        checkSafeQuorum()
        if let majority { checkObservers(beside: majority) }
    }

    /// An ensemble that served before a handover serves after it, however many faults it has. Only a
    /// fault that is too recent for the leader to know of excuses it.
    private func checkHandOver() {
        guard let since = availability.handedOverAt else { return }
        if members.contains(where: { $0.role == .leading })
            || since - availability.changedAt < Self.noticeTime
        {
            availability.handedOverAt = nil
        } else if now - since > Self.progressLimit {
            fail(.handOverKeepsServing, "a handover has left no leader: \(roles)")
        }
    }

    /// Each faulty voter may cost an observer one timeout.
    private func checkObservers(beside majority: [Int]) {
        guard knobs.hasObserverMasters, !mayHaveTwoHistories, majority.count > 1 else { return }
        let limit = Self.progressLimit * Int64(1 + checker.voters.count - majority.count)
        let isSettled = majority.allSatisfy {
            isServing(members[$0]) && now - (members[$0].server?.roleSince ?? now) > limit
        }
        guard isSettled, now - availability.changedAt > limit else { return }
        for member in members where !member.isVoter && member.role == .looking {
            guard let server = member.server, !server.hasMetLeader, now - server.roleSince > limit,
                !machineFaults(of: member).contains(true),
                checker.voters.allSatisfy({ areConnected(member.index, $0) })
            else { continue }
            fail(.observersFindAMaster, "\(member.id) has found no master: \(roles)")
        }
    }

    /// Checks that the running voters elect a leader if they are a healthy quorum, and the absent
    /// and recovering voters together are not a quorum. Recovery may need a snapshot, so the limit
    /// is generous. The election of a handover has the shorter limit of `checkHandOver`.
    private func checkSafeQuorum() {
        guard now - availability.changedAt > 3 * Self.progressLimit, !mayHaveTwoHistories,
            availability.handedOverAt == nil,
            !members.contains(where: { $0.role == .leading })
        else { return }
        let running = checker.voters.filter { members[$0].server != nil }
        let areHealthy = running.allSatisfy { one in
            !machineFaults(of: members[one]).contains(true)
                && running.allSatisfy { areConnected(one, $0) }
        }
        let unknown = members.indices.filter { !running.contains($0) || !isCompleteVoter($0) }
        let lists = members.flatMap { [$0.membership?.committed, $0.membership?.proposed] }
        guard areHealthy, isQuorumOfEachList(running),
            !checker.isQuorum(unknown.filter(checker.voters.contains)),
            !lists.contains(where: { $0?.verifier.isQuorum(unknown.map(Knobs.id)) == true })
        else { return }
        fail(.safeQuorumServes, "no write can be lost, and there is no leader: \(roles)")
    }

    /// A voter that is still recovering counts as faulty.
    private func faults(of member: SimulatedMember) -> [Bool] {
        machineFaults(of: member) + [!isCompleteVoter(member.index)]
    }

    private func machineFaults(of member: SimulatedMember) -> [Bool] {
        let ends = [
            member.diskStalledUntil, member.diskFaultsUntil, member.diskSlowUntil,
            member.diskFullUntil, member.directoryFullUntil,
            member.linkSlowUntil, member.portBlockedUntil,
        ]
        return ends.map { $0 > now } + [
            member.server == nil, member.pausedUntil != nil, isWaitingAfterTear(member),
        ]
    }

    /// A member with a torn batch waits for voters that may have it; see guarantee 3.
    private func isWaitingAfterTear(_ member: SimulatedMember) -> Bool {
        member.server?.core.dataCondition == .torn
    }

    private func isServing(_ member: SimulatedMember) -> Bool {
        member.pausedUntil == nil && member.role ?? .looking != .looking
    }

    func areConnected(_ one: Int, _ other: Int) -> Bool {
        !network.isCut(from: one, to: other, at: now)
            && !network.isCut(from: other, to: one, at: now)
    }

    /// Checks that a leader that cannot reach a quorum has stopped serving, as has a learner that
    /// is cut off from all servers. A slow link still delivers for a while after its sender has
    /// stopped.
    private func checkMinority() {
        for member in members where isServing(member) {
            let reachable = members.filter {
                $0.server != nil && $0.pausedUntil == nil
                    && !network.isCut(from: $0.index, to: member.index, at: now)
            }
            let isCutOff =
                member.role == .leading
                ? member.server?.core.ensemble?.verifier.isQuorum(reachable.map(\.id)) == false
                : reachable.count == 1 && now - member.leaderContactAt > Self.progressLimit
            if isCutOff {
                fail(.minorityStopsServing, "\(member.id) serves without a quorum: \(roles)")
            }
        }
    }

    private var majorityThatMustServe: [Int]? {
        // A member cannot follow a leader that is missing from its file.
        let doListsDiffer = members.contains { $0.quorum.ensemble != members[0].quorum.ensemble }
        // An ensemble without a transaction cannot outvote a foreign disk; see guarantee 4.
        let awaitsOperator = members.contains {
            guard case .foreignLists = $0.server?.core.waiting else { return false }
            return hadOtherHistory && checker.replicas[$0.index].log == .start
        }
        return doListsDiffer || awaitsOperator ? nil : healthyMajority
    }

    private func checkProgress(of majority: [Int]?) {
        guard let majority else {
            availability.awaited = nil
            return
        }
        if availability.faults.contains(true) { statistics[.progressChecks] += 1 }
        let leading = members.first { $0.role == .leading && $0.pausedUntil == nil }
        let end = leading.map { checker.zxid(checker.replicas[$0.index].log) }
        // Without a leader nothing is proposed, so the awaited progress is the election of a
        // leader.
        if let awaited = availability.awaited,
            end.map({ checker.history.last < min($0, awaited.zxid) }) ?? true
        {
            // If progress stopped when the fault began, `progressLimit` has already elapsed once.
            let isFromFault =
                awaited.since - availability.changedAt <= Self.progressLimit + Self.probeInterval
                && availability.committedAt <= availability.changedAt + Self.probeInterval
            // Each running voter with a fault may win one election and then fail to lead, which
            // extends the limit.
            let running = checker.voters.filter {
                members[$0].server != nil && members[$0].pausedUntil == nil
            }
            let sick = running.count { !majority.contains($0) }
            let further = availability.hadOneFault ? 0 : Int64(sick)
            let limit = (further + (isFromFault ? 0 : 1)) * Self.progressLimit
            if now - awaited.since >= max(limit, 3 * Self.probeInterval) {
                fail(.majorityMakesProgress, "a healthy majority commits nothing: \(roles)")
            }
        } else {
            availability.awaited = (end ?? checker.history.last, now)
        }
    }

    /// A quorum of voters that are on the current history, have no faults, and are connected to
    /// each other; nil if there is none.
    private var healthyMajority: [Int]? {
        let healthy = checker.voters.filter { !faults(of: members[$0]).contains(true) }
        return healthy.lazy.map { center in healthy.filter { self.areConnected(center, $0) } }.first
        { group in
            isQuorumOfEachList(group)
                && group.allSatisfy { one in group.allSatisfy { areConnected(one, $0) } }
        }
    }

    /// Whether these voters are a quorum in every configuration that any of them uses.
    func isQuorumOfEachList(_ group: [Int]) -> Bool {
        let ids = group.map { Knobs.id(of: $0) }
        return checker.isQuorum(group)
            && group.allSatisfy {
                (members[$0].membership ?? members[$0].quorum.membership).verifier.isQuorum(ids)
            }
    }

    /// Checks that every serving member has applied the transactions that were committed more than
    /// `syncLimit` plus two leader timeouts ago.
    /// An observer may lag by `observerLagLimit` instead, in addition to its master.
    private func checkLag() {
        let syncTime = knobs.syncLimit * knobs.tick
        let observerTime = (knobs.hasObserverMasters ? 3 : 2) * syncTime
        if availability.commits.last?.count != checker.history.entries.count {
            availability.committedAt = now
        }
        availability.commits.append((checker.history.entries.count, now))
        if now - availability.commits[0].time > 2 * (observerTime + Self.progressLimit) {
            availability.commits.removeFirst()
        }
        // Allow time after a change, because a process that has just resumed has not yet noticed
        // its expired timeouts.
        guard now - availability.changedAt > Self.progressLimit else { return }
        for member in members
        where isServing(member) && checker.replicas[member.index].forksSeen == checker.forkCount {
            let time = if case .observing = member.role { observerTime } else { syncTime }
            guard
                let old = availability.commits.last(where: {
                    now - $0.time >= time + Self.progressLimit
                }),
                checker.ledger[checker.replicas[member.index].tree].count < old.count
            else { continue }
            fail(
                .lagIsBounded,
                "\(member.id) serves a tree that is \((now - old.time) / 1000) ms old: \(roles)")
        }
    }
}
