import AviaryWire
import Zab

/// Mistakes on purpose in what a server hears of the others' histories: they seem to be its own.
extension Simulator {
    private var hidesPasts: Bool {
        sabotage == .followsTheForgetful || sabotage == .yieldsToStrangers
    }

    /// Without its mark, a restored history looks like one that has nothing to lose.
    func mistaken(own past: Past) -> Past {
        guard sabotage == .backsAnyCandidate, past.last.counter == 0, past.lineage.epochs.count == 1
        else { return past }
        var lineage = Lineage()
        lineage.append(Lineage.Epoch(number: past.lineage.epochs[0].number, mark: 0, base: .zero))
        return Past(lineage: lineage, last: past.last, committed: past.committed)
    }

    func mistaken(_ vote: Notification, heardBy server: LiveServer) -> Notification {
        guard hidesPasts, let past = vote.past else { return vote }
        var vote = vote
        vote.past = mistaken(past, heardBy: server)
        return vote
    }

    func mistaken(_ message: LearnerMessage, heardBy server: LiveServer) -> LearnerMessage {
        guard hidesPasts, case .followerInfo(var info?, let zxid) = message, let past = info.past
        else { return message }
        info.past = mistaken(past, heardBy: server)
        return .followerInfo(info, accepted: zxid)
    }

    func mistaken(_ message: LeaderMessage, heardBy server: LiveServer) -> LeaderMessage {
        guard sabotage == .followsTheForgetful,
            case .leaderInfo(let zxid, let version, let past?) = message
        else { return message }
        return .leaderInfo(
            zxid, protocolVersion: version,
            past: mistaken(past, heardBy: server, isLeader: true))
    }

    /// Its own, with nothing committed, in place of one that does not go with it.
    private func mistaken(
        _ past: Past, heardBy server: LiveServer, isLeader: Bool = false
    ) -> Past {
        let replica = checker.replicas[server.member]
        var own = Past(
            lineage: server.past?.lineage ?? Lineage(), last: checker.zxid(replica.log),
            committed: checker.zxid(replica.known))
        if past.covers(own) || !isLeader && own.covers(past) { return past }
        own.committed = .zero
        return own
    }
}
