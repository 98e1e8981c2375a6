import AviaryCore
import AviaryWire
import NIOCore
import Zab

/// Reports the servers' actions to the checkers.
extension Simulator {
    /// Records that a member appends a transaction to its log.
    func observe(_ proposal: Proposal, of server: LiveServer, isOwn: Bool) {
        guard isOwn else { return checker.logged(proposal, by: server.member) }
        checker.proposed(proposal, by: server.member)
        observeEnd(proposal, by: server)
        if proposal.zxid.counter == knobs.endOfEpoch - 1 { statistics[.epochsUsedUp] += 1 }
    }

    /// Checks what a proposal means for sessions.
    private func observeEnd(_ proposal: Proposal, by server: LiveServer) {
        var reader = JuteReader(proposal.bytes.readableBytesSpan)
        guard let entry = try? LogEntry(from: &reader) else { return }
        let header = entry.header
        note("\(members[server.member].id) proposes \(header.words)")
        guard header.type == .closeSession else { return checkServing(header, by: server) }
        if unreadableEnd(entry) != nil { statistics[.endsWithoutList] += 1 }
        contract.ended(header.session)
        guard header.cxid == 0 else { return }
        server.expired.insert(header.session)
        if server.isEndingSessions, server.silenceAtExpiry[header.session] == nil {
            checkEndAfterLoss(of: header.session, by: server)
        } else {
            checkExpiry(of: header.session, by: server)
        }
    }

    /// Runs after each step.
    func observe(_ server: LiveServer, _ before: QuorumPeer.Role) {
        let role = server.core.role
        server.isEndingSessions = server.core.isEndingSessions
        if role == .leading && before != .leading { establish(server) }
        // Transactions that the server applied in this step, before it stopped serving, were
        // committed.
        checker.applied(upTo: server.last, by: server.member)
        if role == .looking && before == .looking { return }
        checker.serves(server.member, role != .looking)
        if role != .looking, role != before {
            checker.joined(server.member)
            (server.isExcluded, members[server.member].hasOtherHistory) = (false, false)
        }
        if server.last != server.seen {
            checker.compare(server.core.tree.digest, by: server.member)
        }
        server.seen = role == .looking ? .none : server.last
    }

    private func establish(_ server: LiveServer) {
        server.leadsSince = now
        (server.lastContact, server.lastRevalidation) = ([:], [:])
        let hasOtherVoters = server.core.ensemble?.verifier.voters.count ?? 1 > 1
        server.inherited = hasOtherVoters ? Set(server.core.tree.sessions.keys) : []
        // A held connection is the only one of its session.
        server.inherited.subtract(server.core.connectionViews.map(\.session))
        server.expired = []
        statistics[.epochs] += 1
        losses.noteEstablished(server.last.epoch)
        let before = checker.losses.count
        checker.established(server.last.epoch, by: server.member)
        for loss in checker.losses.dropFirst(before) { beginClientsAnew(after: loss) }
        // A history without transactions can be abandoned too, and the checker sees no loss then.
        let first = server.core.logSummary.lineage.epochs.first?.nonce
        if exchange(&origin, with: first) != first { restartClients(aheadOf: server.last) }
    }
}

extension TxnHeader {
    fileprivate var words: String { "\(zxid): \(type) of \(session), cxid \(cxid)" }
}
