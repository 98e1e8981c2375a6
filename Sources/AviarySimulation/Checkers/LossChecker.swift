import AviaryCore
import AviaryWire
import Zab

/// What rule 10 of Sources/Zab/protocol.md is checked against. It relies on the leaders' reports, and not on
/// the marks in their lineages.
struct LossChecker {
    /// The sessions in the tree of a leader that has reported a loss, and the latest epoch at the time.
    fileprivate var doomed: [(sessions: [SessionID], epoch: UInt32)] = []
    /// The sessions that were proposed since the last report; nil until there is one.
    fileprivate var recent: Set<SessionID>?
    fileprivate var latestEpoch: UInt32 = 0
    /// Whether a member has crashed after it entered an epoch, and before it removed its marker. It is
    /// then recovering again, although it has lost nothing.
    var hasOutlastingMarker = false

    mutating func noteEstablished(_ epoch: UInt32) { latestEpoch = max(latestEpoch, epoch) }
}

extension Simulator {
    func noteLossReport(by server: LiveServer) {
        // A voter that has never served cannot show that, and may be a quorum with a removed one.
        let removesBesideEmptyVoter =
            knobs.removesVoterByHand && checker.replicas.contains(where: \.isRecovering)
        let mayLookLost =
            statistics[.disksEmptied] + statistics[.filesDamaged] > 0 || mayHaveTwoHistories
            || losses.hasOutlastingMarker || removesBesideEmptyVoter
        if !mayLookLost, server.last > .zero {
            fail(
                .endedOnlyAfterLoss,
                "\(members[server.member].id) reports a loss, and no disk has lost anything")
        }
        losses.doomed.append((server.core.tree.sessions.keys.sorted(), losses.latestEpoch))
        losses.recent = []
    }

    /// Checks a session's end that is no expiry, and that its client has not asked for.
    func checkEndAfterLoss(of session: SessionID, by server: LiveServer) {
        statistics[.sessionsEndedByLoss] += 1
        guard losses.recent?.contains(session) != false else { return }
        fail(
            .endedOnlyAfterLoss,
            "\(members[server.member].id) ends session \(session), and no loss was reported since it began"
        )
    }

    /// Checks that a leader proposes nothing for a client while its tree has a session from before a loss.
    func checkServing(_ header: TxnHeader, by server: LiveServer) {
        if header.type == .createSession { losses.recent?.insert(header.session) }

        // An old copy of a disk, or another history, brings back sessions without any trace of the report.
        guard header.session != .none, !checker.hadRollback, !hadOtherHistory else { return }
        for loss in losses.doomed where header.zxid.epoch > loss.epoch {
            guard let session = loss.sessions.first(where: { server.core.tree.sessions[$0] != nil })
            else { continue }
            return fail(
                .lossEndsSessions,
                "\(members[server.member].id) proposes \(header.zxid) while session \(session) outlives a loss"
            )
        }
    }
}
