import AviaryWire

/// Source: ZAB paper, phase 1; Leader.getEpochToPropose and waitForEpochAck, ZooKeeper 3.9.5.
extension Leader {
    /// What one read of the link has brought. After a message that ends the link the rest is of no
    /// interest.
    mutating func receive(
        _ messages: [LearnerMessage], from link: LinkID, at now: Instant,
        _ durable: inout DurableState, into effects: inout [QuorumPeer.Effect]
    ) {
        // Looked at where they are: an iterator would copy each.
        let messages = messages.span
        for index in messages.indices where resignation == nil {
            precondition(
                index == 0 || messages[index - 1].isAcknowledgement
                    || !messages[index].isAcknowledgement,
                "what is asked for comes after what is acknowledged")
            receive(messages[index], from: link, at: now, &durable, into: &effects)
        }
        if let index = index(of: link) { noteAlive(index, at: now) }
    }

    private mutating func receive(
        _ message: LearnerMessage, from link: LinkID, at now: Instant,
        _ durable: inout DurableState, into effects: inout [QuorumPeer.Effect]
    ) {
        guard let index = index(of: link) else { return }
        if case .catchingUp(let progress) = message, handlers[index].hasHeartbeats {
            if note(progress: progress, of: index, at: now, into: &effects), stage == .synchronizing
            {
                prolongSynchronization(at: now)
            }
            return
        }
        noteHeard(index, at: now)
        switch handlers[index].phase {
        case .connected: introduce(index, message, at: now, &durable, into: &effects)
        case .invited: accept(index, message, at: now, &durable, into: &effects)
        case .synchronizing, .synchronized:
            synchronized(index, message, at: now, &durable, into: &effects)
        case .active: hear(message, from: index, at: now, &durable, into: &effects)
        // Nothing may be sent until the leader has answered (ZooKeeper closes as well).
        case .introduced, .accepted: refuse(message, from: index, into: &effects)
        }
    }

    private mutating func introduce(
        _ index: Int, _ message: LearnerMessage, at now: Instant, _ durable: inout DurableState,
        into effects: inout [QuorumPeer.Effect]
    ) {
        let given: LearnerInfo?
        let accepted: Zxid
        switch message {
        case .followerInfo(let info, let zxid):
            (given, accepted) = (info, zxid)
        case .observerInfo(let info, let zxid):
            (given, accepted) = (info, zxid)
            handlers[index].isObserver = true
        default: return refuse(message, from: index, into: &effects)
        }
        if let reason = objection(to: given, durable) {
            return turnAway(index, reason, into: &effects)
        }
        guard let info = given else { return refuse(message, from: index, into: &effects) }
        handlers[index].server = info.server
        handlers[index].phase = .introduced
        handlers[index].hasHeartbeats = info.summary?.leaderTimeout != nil
        let acceptedEpoch = accepted.rawValue >> 32
        if acceptedEpoch == 0, !handlers[index].isObserver { hasForgetfulVoter = true }
        if let summary = info.summary { acquaintances.note(summary, of: info.server) }
        if stage == .gathering {
            epoch = max(epoch, acceptedEpoch + 1)
        } else if acceptedEpoch > epoch, !(isBroadcasting && handlers[index].mayIgnoreEpoch) {
            // It will never follow in this epoch, and a new election finds a higher one. ZooKeeper
            // stays, and goes without that server until something else ends its epoch.
            let voters = durable.membership.verifier.voters
            // A follower that is about to be added has to get in, too.
            guard voters.contains(info.server) || handlers[index].hasHeartbeats,
                !handlers[index].isObserver
            else {
                return turnAway(index, .epochAhead(acceptedEpoch), into: &effects)
            }
            return resign(.voterAhead(info.server, epoch: acceptedEpoch))
        }
        dropOlderLink(than: index, into: &effects)
        advance(&durable, at: now, into: &effects)
    }

    /// Tells a learner which epoch it cannot follow in, so that it does not come again before the next.
    private mutating func turnAway(
        _ index: Int, _ reason: QuorumPeer.Dismissal, into effects: inout [QuorumPeer.Effect]
    ) {
        if stage > .gathering { send(invitation, to: index, into: &effects) }
        disconnect(index, reason, into: &effects)
    }

    /// Why a learner cannot follow this leader, if there is a reason.
    private func objection(
        to info: LearnerInfo?, _ durable: borrowing DurableState
    ) -> QuorumPeer.Dismissal? {
        guard let info, (info.protocolVersion ?? 1) >= LearnerInfo.currentProtocol else {
            return .unexpected("an introduction in the form of ZooKeeper 3.3")
        }
        if info.server == settings.server { return .sameNumber }
        // It wins the next election, and does not follow in this.
        if let version = info.configurationVersion, version > durable.membership.committed.version {
            return .newerConfiguration(version)
        }
        let summary = info.summary ?? acquaintances.summary(of: info.server)
        return summary.map { durable.summary.covers($0) } ?? true ? nil : .otherHistory
    }

    private mutating func accept(
        _ index: Int, _ message: LearnerMessage, at now: Instant, _ durable: inout DurableState,
        into effects: inout [QuorumPeer.Effect]
    ) {
        guard case .ackEpoch(let lastZxid, let currentEpoch) = message else {
            return refuse(message, from: index, into: &effects)
        }
        let hasAcceptedHere = currentEpoch != -1
        // A learner may have entered an epoch before its leader did; with the same log it has nothing more.
        let isAhead =
            lastZxid != initialZxid && (Int64(currentEpoch), lastZxid) > (initialEpoch, initialZxid)
        if stage == .inviting && hasAcceptedHere && isAhead,
            mayHoldCommitted(handlers[index], durable)
        {
            return disconnect(index, .shouldLead(lastZxid), into: &effects)
        }
        handlers[index].lastZxid = lastZxid
        handlers[index].hasAcceptedHere = hasAcceptedHere && lastZxid != .none
        handlers[index].phase = .accepted
        advance(&durable, at: now, into: &effects)
    }

    /// A voter that is only proposed cannot lead unless a quorum of both configurations has the proposal. If none can
    /// have it, nothing after the proposal was committed, and that voter's longer log does not matter.
    private func mayHoldCommitted(_ learner: LearnerHandler, _ durable: borrowing DurableState)
        -> Bool
    {
        let verifier = durable.membership.verifier
        guard let version = durable.membership.proposed?.version,
            !verifier.current.voters.contains(learner.server)
        else { return true }
        return verifier.isQuorum(
            verifier.voters.filter { voter in
                guard acquaintances.heard.contains(voter),
                    let summary = acquaintances.summary(of: voter)
                else { return true }
                return summary.isBlank || summary.last >= version
            })
    }

    /// Goes on as soon as a quorum has done what is waited for.
    mutating func advance(
        _ durable: inout DurableState, at now: Instant, into effects: inout [QuorumPeer.Effect]
    ) {
        let voters = durable.membership.verifier.current
        if stage == .gathering {
            guard voters.isQuorum(servers { $0.phase >= .introduced }) else { return }
            begin(.inviting, at: now)
            chooseEpoch(durable)
            chooseConfiguration(&durable, into: &effects)
            durable.accept(epoch, into: &effects)
        }
        invite(into: &effects)
        if stage == .inviting {
            // Proposed members may have been committed elsewhere, and start the same epoch among themselves.
            let accepting = servers { $0.hasAcceptedHere }
            let all = durable.membership.verifier
            if !all.isQuorum(accepting), all.isQuorum(servers { $0.phase >= .accepted }) {
                // A voter that accepted this epoch over an earlier link does not count, but would in a new one.
                let end = now.adding(milliseconds: startupLimit)
                stageDeadline = min(stageDeadline ?? end, end)
            }
            guard durable.acceptedEpoch == epoch, all.isQuorum(accepting),
                voters.isQuorum(accepting.filter(mayConsent))
            else { return }
            begin(.synchronizing, at: now)
            durable.join(lineage, into: &effects)
            durable.enter(epoch, with: initialZxid, into: &effects)
            durable.adopt(into: &effects)
        }
        for link in handlers.filter({ $0.phase == .accepted && !$0.isReadingLog }).map(\.link) {
            if let index = index(of: link) { synchronize(index, at: now, durable, into: &effects) }
        }
        if stage == .synchronizing {
            guard durable.currentEpoch == epoch,
                durable.membership.verifier.isQuorum(servers { $0.phase >= .synchronized })
            else { return }
            establish(&durable, at: now, into: &effects)
        }
        activate(into: &effects)
    }

    private mutating func begin(_ stage: Stage, at now: Instant) {
        self.stage = stage
        stageDeadline = now.adding(milliseconds: settings.initTime)
        holdsUpSince = nil
    }

    /// A learner that the quorum may need is making progress, so the leader and the finished ones wait for it.
    private mutating func prolongSynchronization(at now: Instant) {
        stageDeadline = now.adding(milliseconds: settings.initTime)
        for index in handlers.indices where handlers[index].phase == .synchronized {
            noteHeard(index, at: now)
        }
    }

    /// The epoch is above all that are known, and has a nonce of its own.
    ///
    /// A voter that has no data may have forgotten epochs in which others have written. With a voter
    /// missing that might remember them, the new epoch is one that none can have come to.
    private mutating func chooseEpoch(_ durable: borrowing DurableState) {
        let isForgetful = hasForgetfulVoter || durable.acceptedEpoch == 0
        let hasHeardAll = durable.membership.verifier.voters.allSatisfy {
            $0 == settings.server || acquaintances.heard.contains($0)
        }
        if isForgetful, !hasHeardAll { epoch = max(epoch, settings.epochByClock) }
        let isInDoubt = judgeWitnesses(durable, hasHeardAll: hasHeardAll)
        lineage = durable.summary.lineage
        lineage.enter(
            epoch, nonce: settings.nonce(of: epoch, inDoubt: isInDoubt), after: initialZxid)
    }

    /// A voter that has been in an epoch, and has no more than this server, is a witness: this server has
    /// all that was committed with its help. A quorum of witnesses shows that nothing is missing, and so do
    /// all voters if none has more.
    ///
    /// - Returns: whether there is neither, and the epoch can only begin with blank voters.
    private mutating func judgeWitnesses(
        _ durable: borrowing DurableState, hasHeardAll: Bool
    ) -> Bool {
        let own = durable.summary
        var witnesses = own.isBlank ? [] : [settings.server]
        var hasBlankVoter = own.isBlank
        var isLongest = true
        let verifier = durable.membership.verifier
        let present = acquaintances.heard + servers { $0.phase >= .introduced }
        for server in verifier.voters where server != settings.server && present.contains(server) {
            let summary = acquaintances.summary(of: server)
            // Of an Apache server its accepted epoch is known.
            if summary?.isBlank ?? hasForgetfulVoter {
                hasBlankVoter = true
            } else if summary?.isAhead(of: own) ?? false {
                isLongest = false
            } else if !acquaintances.areStrangers(server) {
                witnesses.append(server)
            }
        }
        if hasHeardAll && isLongest { return false }
        needsWitnesses = !hasBlankVoter || verifier.isQuorum(witnesses)
        return !needsWitnesses
    }

    /// Whether a voter's consent counts towards the quorum that accepts this epoch.
    func mayConsent(_ server: ServerID) -> Bool {
        !needsWitnesses || server == settings.server
            || !(acquaintances.summary(of: server)?.isBlank ?? false)
    }

    private var invitation: LeaderMessage {
        var summary = LogSummary(lineage: lineage, last: lastProposed, committed: knownCommitted)
        summary.leaderTimeout = settings.silenceLimit
        return .leaderInfo(
            epochZxid, protocolVersion: LearnerInfo.currentProtocol, summary: summary)
    }

    private mutating func invite(into effects: inout [QuorumPeer.Effect]) {
        if !handlers.contains(where: { $0.phase == .introduced }) { return }
        let message = invitation
        for index in handlers.indices where handlers[index].phase == .introduced {
            handlers[index].phase = .invited
            send(message, to: index, into: &effects)
        }
    }
}
