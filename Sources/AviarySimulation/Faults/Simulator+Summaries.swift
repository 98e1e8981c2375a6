import AviaryWire
import Zab

/// Mistakes on purpose in what a server hears of the others' histories: they seem to be its own.
extension Simulator {
    private var hidesSummaries: Bool {
        sabotage == .followsTheForgetful || sabotage == .yieldsToStrangers
    }

    /// Without its nonce, a restored history looks like one that has nothing to lose.
    func mistaken(own summary: LogSummary) -> LogSummary {
        guard sabotage == .backsAnyCandidate, summary.last.counter == 0,
            summary.lineage.epochs.count == 1
        else { return summary }
        var lineage = Lineage()
        lineage.append(
            Lineage.Epoch(number: summary.lineage.epochs[0].number, nonce: 0, base: .zero))
        return LogSummary(lineage: lineage, last: summary.last, committed: summary.committed)
    }

    func mistaken(_ vote: Notification, heardBy server: LiveServer) -> Notification {
        guard hidesSummaries, let summary = vote.summary else { return vote }
        var vote = vote
        vote.summary = mistaken(summary, heardBy: server)
        return vote
    }

    func mistaken(_ message: LearnerMessage, heardBy server: LiveServer) -> LearnerMessage {
        guard hidesSummaries, case .followerInfo(var info?, let zxid) = message,
            let summary = info.summary
        else { return message }
        info.summary = mistaken(summary, heardBy: server)
        return .followerInfo(info, accepted: zxid)
    }

    func mistaken(_ message: LeaderMessage, heardBy server: LiveServer) -> LeaderMessage {
        guard sabotage == .followsTheForgetful,
            case .leaderInfo(let zxid, let version, let summary?) = message
        else { return message }
        return .leaderInfo(
            zxid, protocolVersion: version,
            summary: mistaken(summary, heardBy: server, isLeader: true))
    }

    /// Its own, with nothing committed, in place of one that does not go with it.
    private func mistaken(
        _ summary: LogSummary, heardBy server: LiveServer, isLeader: Bool = false
    ) -> LogSummary {
        let replica = checker.replicas[server.member]
        var own = LogSummary(
            lineage: server.summary?.lineage ?? Lineage(), last: checker.zxid(replica.log),
            committed: checker.zxid(replica.known))
        if summary.covers(own) || !isLeader && own.covers(summary) { return summary }
        own.committed = .zero
        return own
    }
}
