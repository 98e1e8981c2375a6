import AviaryCore
import AviaryStorage
import AviaryWire
import Zab

/// Checks the servers' reports, and simulates an operator who repairs members that cannot rejoin.
extension Simulator {
    func judge(_ report: QuorumPeer.Report, of server: LiveServer) {
        let id = members[server.member].id
        switch report {
        case .steppedDown(.unexpected(let what)), .disconnectedLearner(_, _, .unexpected(let what)):
            if knobs.habits.isEmpty {
                fail(.shouldNotBeTriggered, "\(id) is sent what it does not expect: \(what)")
            }
        case .steppedDown(.voterAhead(let other, let epoch)):
            // A voter with damaged files reports no history, so the leader cannot detect that the
            // voter's history differs from its own.
            let voter = Int(other.rawValue) - 1
            let isDamaged = checker.replicas[voter].damagedLog != nil
            if mayHaveTwoHistories, !checker.goTogether(server.member, voter), !isDamaged,
                !checker.hadRollback
            {
                fail(
                    .historiesStayApart,
                    "\(id) stepped down because of epoch \(epoch) of \(other), which has another"
                        + " history")
            }
        case .conflict(let conflict):
            if !mayHaveTwoHistories, knobs.habits.isEmpty {
                fail(
                    .shouldNotBeTriggered,
                    "\(id) reports a conflict with \(conflict.other), and there is one history")
            }
        case .writesMayBeLost, .quorumLeftOut: noteLossReport(by: server)
        case .duplicateID(let other):
            fail(.shouldNotBeTriggered, "\(id) reports that two servers are \(other)")
        case .excluded, .steppedDown(.committedMissing): server.isExcluded = true
        case .steppedDown(.epochPassed): server.isExcluded = !members[server.member].isVoter
        default: break
        }
    }

    /// Whether a fault of the second tier has occurred.
    var mayHaveTwoHistories: Bool { checker.mayHaveForked || hadOtherHistory }

    /// Acts as the operator when the faults are over and some members still do not serve. If the
    /// protocol requires those members to wait, the operator chooses one history to keep, and
    /// simulates `aviary data set-aside` on members with conflicting or damaged data. Clients that
    /// are ahead of the kept history are restarted.
    ///
    /// - Returns: whether the operator did anything.
    func keepsOneHistory() -> Bool {
        guard mayHaveTwoHistories, statistics[.interventions] < Self.maximumInterventions else {
            return false
        }
        let leader = leader
        let kept = leader ?? fullest
        let waiting = members.indices.filter { $0 != kept && members[$0].role == .looking }
        let others = waiting.filter {
            leader == nil ? blocks($0, kept) : members[$0].server?.isExcluded == true
        }
        if leader == nil, let group = completeQuorum {
            fail(.liveness, "\(group) have one history and could serve: \(roles)")
        }
        for index in others
        where leader != nil && !checker.mayHaveForked && !isForeign(index, to: kept) {
            fail(
                .liveness, "\(members[index].id) does not join an ensemble that has its own history"
            )
        }
        let unusable = leader == nil && members[kept].server?.state.repair != nil ? [kept] : []
        let foreign = waiting.filter { hasForeignList($0, beside: kept) }
        let removed = members.indices.filter((others + unusable + foreign).contains)
        for index in removed {
            note("the data of \(members[index].id) is set aside")
            statistics[.dataSetAside] += 1
            replaceDisk(of: index, by: foreign.contains(index) ? .empty : .setAside)
        }
        if removed.isEmpty { return false }
        statistics[.interventions] += 1
        if let last = members[kept].server?.last { restartClients(aheadOf: last) }
        return true
    }

    /// Restarts the clients of an abandoned history that have seen a later zxid than the kept
    /// history has. Servers correctly refuse them.
    func restartClients(aheadOf last: Zxid) {
        for client in clients where checker.mayHaveForked && client.lastZxidSeen > last {
            client.beginAnew(self)
        }
    }

    /// One intervention to get a leader elected, one for members whose data conflicts with that
    /// leader's, and one spare.
    private static let maximumInterventions = 3

    /// Whether `kept` reports a conflict, and a member has brought or adopted the member list of
    /// another ensemble. The runbook then also deletes its `former-members`.
    private func hasForeignList(_ index: Int, beside kept: Int) -> Bool {
        guard let list = members[kept].membership?.committed else { return false }
        return switch members[kept].server?.core.waiting {
        case .conflict, .foreignLists:
            (members[index].hasOtherHistory || checker.replicas[index].log == .start)
                && members[index].membership?.committed.hasSameVotes(as: list) != true
        default: false
        }
    }

    private func isForeign(_ index: Int, to kept: Int) -> Bool {
        members[index].hasOtherHistory || !checker.shareOrigin(index, kept)
    }

    /// Whether member `index` prevents the election of member `kept`, even with all voters present.
    private func blocks(_ index: Int, _ kept: Int) -> Bool {
        guard let server = members[index].server, let other = members[kept].server else {
            return false
        }
        // A voter without weight cannot lead, whatever its log holds.
        let cannotLead = !knobs.mayLead(index) && checker.replicas[index].log != .start
        return server.state.repair != nil || cannotLead
            || server.core.logSummary.conflicts(with: other.core.logSummary)
    }

    /// The undamaged voter with the longest prefix of the surviving history.
    private var fullest: Int {
        let ledger = checker.ledger
        let rank = { [self] (index: Int) in
            let log = checker.replicas[index].log
            // With reconfigurations, the checkers can follow only the original history.
            let isOffLimits = knobs.reconfigures && members[index].hasOtherHistory
            let isUsable = knobs.mayLead(index) && members[index].server?.state.repair == nil
            return (
                isUsable ? 1 : 0, ledger[ledger.common(checker.history.end, log)].count,
                isOffLimits ? 0 : 1, ledger[log].count,
                checker.replicas[index].wasEmptied ? 0 : 1
            )
        }
        return checker.voters.max { rank($0) < rank($1) } ?? 0
    }

    /// A quorum of voters that have served in the surviving history, and have lost nothing since.
    private var completeQuorum: [ServerID]? {
        // Rule 8 in Sources/Zab/protocol.md: if another history is present, a voter without transactions
        // counts as recovering.
        let group = checker.voters.filter {
            isCompleteVoter($0) && (!hadOtherHistory || checker.replicas[$0].log != .start)
        }
        return isQuorumOfEachList(group) ? group.map { Knobs.id(of: $0) } : nil
    }

    /// Whether a voter has complete data, according to the checker rather than the server's own
    /// claim.
    func isCompleteVoter(_ index: Int) -> Bool {
        let replica = checker.replicas[index]
        return !replica.isRecovering && replica.forksSeen == checker.forkCount
            && replica.restoredAt == checker.restoredAt
    }

    /// Replaces all clients with new ones after the history that served them was abandoned.
    func beginClientsAnew(after loss: ProtocolChecker.Loss) {
        note("a history was given up (\(loss)), and its clients begin anew")
        statistics[.historiesGivenUp] += 1
        switch loss {
        case .everyCopy: statistics[.lossesOfEveryCopy] += 1
        case .otherHistory: statistics[.lossesToOtherHistories] += 1
        case .founding: statistics[.lossesByFounding] += 1
        case .rollback: statistics[.lossesByRollback] += 1
        }
        contract = ClientChecker()
        availability.commits.removeAll()
        for client in clients { client.beginAnew(self) }
    }
}
