import AviaryWire

/// Discovery: how a leader chooses its epoch, and which learners it sends LEADERINFO to.
/// Sources/Zab/protocol.md has the rules.
///
/// Source: ZAB paper, phase 1; Leader.getEpochToPropose and waitForEpochAck, ZooKeeper 3.9.5.
extension Leader {
    mutating func introduce(
        _ index: Int, _ info: LearnerInfo, accepted: Int64, at now: Instant,
        _ durable: inout DurableState, into effects: inout [QuorumPeer.Effect]
    ) {
        precondition(handlers[index].phase == .connected, "a learner introduces itself once")
        if let reason = objection(to: info, durable) {
            return turnAway(index, reason, durable, into: &effects)
        }
        handlers[index].server = info.server
        handlers[index].summary = info.summary
        handlers[index].phase = .introduced
        if stage == .gathering {
            epoch = max(epoch, accepted + 1)
        } else if accepted > epoch, !(isBroadcasting && handlers[index].mayIgnoreEpoch) {
            // This learner can never follow in this epoch, so step down: a new election picks a
            // higher epoch. ZooKeeper's leader stays, and runs without that server until something
            // else ends its epoch.
            let isVoter = durable.membership.verifier.voters.contains(info.server)
            // Also step down for an Aviary follower that is not a voter yet, because a
            // reconfiguration may be about to add it.
            guard isVoter || handlers[index].isAviary, !handlers[index].isObserver else {
                return turnAway(index, .epochAhead(accepted), durable, into: &effects)
            }
            return stepDown(.voterAhead(info.server, epoch: accepted))
        }
        dropOlderLink(than: index, into: &effects)
        advance(&durable, at: now, into: &effects)
    }

    /// Rejects a learner. The learner is sent the epoch first, so that it does not retry until the
    /// next epoch.
    private mutating func turnAway(
        _ index: Int, _ reason: QuorumPeer.DisconnectReason, _ durable: borrowing DurableState,
        into effects: inout [QuorumPeer.Effect]
    ) {
        if stage > .gathering { send(invitation(durable), to: index, into: &effects) }
        disconnect(index, reason, into: &effects)
    }

    /// Why a learner cannot follow this leader; nil if it can.
    private func objection(
        to info: LearnerInfo, _ durable: borrowing DurableState
    ) -> QuorumPeer.DisconnectReason? {
        if info.server == settings.server { return .sameNumber }
        if let summary = info.summary ?? peers.summaries[info.server],
            !durable.summary.covers(summary), settings.applies(.learnerCheck)
        {
            return .otherHistory
        }

        // A restart can cost a list its first version, which an empty learner may have heard. Nobody
        // takes it back from there, but this epoch gives the list a later one.
        let version = info.configurationVersion ?? .zero
        let isFirstVersion = version.counter == 0 && version <= Zxid(epoch: durable.currentEpoch)
        if isFirstVersion, durable.membership.latest.version == .zero,
            info.summary?.hasData == false
        {
            return nil
        }

        // A learner with a newer configuration wins the next election, so it is refused in this
        // epoch.
        return version > durable.membership.committed.version ? .newerConfiguration(version) : nil
    }

    /// Handles ACKEPOCH (rules 5 and 6).
    mutating func accept(
        _ index: Int, lastZxid: Zxid, currentEpoch: Int64, at now: Instant,
        _ durable: inout DurableState, into effects: inout [QuorumPeer.Effect]
    ) {
        precondition(handlers[index].phase == .invited, "only an invited learner promises")
        reportDuplicate(of: index, into: &effects)
        let isFresh = currentEpoch != -1
        // A learner that asks for a snapshot sends no real zxid in ACKEPOCH.
        let last = handlers[index].summary?.last ?? lastZxid
        // A learner may have entered an epoch before its leader did, but is not ahead if their logs
        // end at the same zxid.
        let outranks = last != initialZxid && (currentEpoch, last) > (initialEpoch, initialZxid)

        // A voter that is only proposed vouches for its transactions from that proposal on. The current
        // voters vouch for earlier ones, and for the epochs.
        let isOnlyProposed = !durable.membership.mayLead(handlers[index].server)
        let isAhead = outranks && !(isOnlyProposed && addsNothing(handlers[index].summary, durable))
        let responders = peers.summaries.filter { peers.votes[$0.key] != nil }
        let mayBeExempt =
            isOnlyProposed
            && rulesOutProposal(durable, by: responders.map { (id: $0.key, summary: $0.value) })
        if stage == .inviting, isFresh, isAhead, !mayBeExempt {
            establishment?.dissenters.insert(handlers[index].server)
            disconnect(index, .shouldLead(last), into: &effects)
            return stepDownIfQuorumImpossible(durable, at: now)
        }
        handlers[index].isAhead = isAhead
        handlers[index].lastZxid = lastZxid
        handlers[index].hasPromised = isFresh && lastZxid != .none
        handlers[index].phase = .accepted
        advance(&durable, at: now, into: &effects)
    }

    /// Whether a log has no transaction, from the proposed configuration on, that this server lacks.
    private func addsNothing(_ log: LogSummary?, _ durable: borrowing DurableState) -> Bool {
        guard let log, let version = durable.membership.proposed?.version else { return false }
        return !log.mayHaveLogged(version) || durable.summary.includes(log)
    }

    /// Whether so many voters lack the proposed configuration that no quorum can have logged it. If
    /// so, nothing after that proposal was committed. It is then safe to ignore a longer log on a
    /// server that is a voter only in the proposed configuration, and therefore cannot lead.
    private func rulesOutProposal(
        _ durable: borrowing DurableState, by voters: [(id: ServerID, summary: LogSummary?)]
    ) -> Bool {
        guard let version = durable.membership.proposed?.version else { return false }
        let lacking = voters.filter { $0.summary?.mayHaveLogged(version) == false }
        let verifier = durable.membership.verifier
        return !verifier.isQuorum(
            verifier.voters.filter { id in !lacking.contains { $0.id == id } })
    }

    /// Moves to the next stage once enough voters have completed the current one.
    mutating func advance(
        _ durable: inout DurableState, at now: Instant, into effects: inout [QuorumPeer.Effect]
    ) {
        if stage == .gathering {
            let present = attendance(durable) { $0.phase >= .introduced }
            guard let basis = present.basis(mayFound: peers.mayFound(at: now)) else { return }
            if basis == .editedList, expected(durable).basis(mayFound: false) == .quorum { return }
            begin(.inviting, at: now)
            establishment?.gathered = present
            chooseEpoch(among: present, on: basis, durable, into: &effects)
            chooseConfiguration(&durable, into: &effects)
            durable.accept(epoch, into: &effects)
        }
        invite(durable, into: &effects)
        if stage == .inviting {
            guard hasEnoughPromises(durable, at: now) else { return }
            begin(.synchronizing, at: now)
            durable.join(lineage, history: history, into: &effects)
            durable.noteLeaderList(durable.membership.committed, into: &effects)
            durable.enter(epoch, with: initialZxid, into: &effects)
            durable.adopt(into: &effects)
        }
        synchronizeAccepted(&durable, at: now, into: &effects)
    }

    /// This server and its learners that meet a condition.
    private func attendance(
        _ durable: borrowing DurableState, _ condition: (LearnerHandler) -> Bool
    ) -> Attendance {
        attendance(durable, of: handlers.filter(condition).map { ($0.server, $0.summary) })
    }

    private func attendance(
        _ durable: borrowing DurableState, of learners: [(id: ServerID, summary: LogSummary?)]
    ) -> Attendance {
        Attendance(
            [(settings.server, durable.summary)] + learners, in: durable.membership.verifier,
            isStatic: !durable.membership.mayChange, leaderList: durable.leaderList)
    }

    /// The voters that have come, and those that have elected this server and are on their way. A loss
    /// must not depend on which of them connects first.
    private func expected(_ durable: borrowing DurableState) -> Attendance {
        let come = handlers.filter { $0.phase >= .introduced }.map { ($0.server, $0.summary) }
        let coming = durable.membership.verifier.voters.filter { id in
            peers.votes[id]?.leader == settings.server && !peers.unreachable.contains(id)
                && !come.contains { $0.0 == id }
        }
        return attendance(durable, of: come + coming.map { ($0, peers.summaries[$0]) })
    }

    /// Ends a wait for the `expected` voters once they are no longer expected. Call at each heartbeat.
    mutating func reconsiderGathering(
        _ durable: inout DurableState, at now: Instant, into effects: inout [QuorumPeer.Effect]
    ) {
        guard stage == .gathering,
            attendance(durable, { $0.phase >= .introduced }).basis(mayFound: false) == .editedList
        else { return }
        advance(&durable, at: now, into: &effects)
    }

    /// Whether enough voters have promised this epoch (rules 2, 4 and 6).
    private mutating func hasEnoughPromises(_ durable: borrowing DurableState, at now: Instant)
        -> Bool
    {
        guard let establishment, let gathered = establishment.gathered else {
            preconditionFailure("promises follow the gathering, and precede the broadcast")
        }
        // The epoch was chosen for one basis. Only an epoch from the clock suits a weaker one.
        let chosen = gathered.basis(mayFound: true)
        let mayFound = chosen == .bootstrap && !gathered.absent.isEmpty
        let isEnough = { (present: Attendance) in
            present.basis(mayFound: mayFound).map { $0 == chosen || $0 == .quorum || mayFound }
                ?? false
        }
        let accepted = attendance(durable) { $0.phase >= .accepted }
        if isEnough(accepted), !isEnough(attendance(durable, \.hasPromised)) {
            // Shorten the deadline, so that a new epoch is tried sooner. A voter that accepted this
            // epoch over an earlier connection does not count now, but would count in a new epoch.
            let end = now.adding(milliseconds: establishment.silenceLimit)
            self.establishment?.deadline = min(establishment.deadline, end)
        }
        guard durable.acceptedEpoch == epoch else { return false }
        // Any one round will do, so that late learners cannot starve a slow one. But no recovering
        // learner may have been invited after it: the promises are its confirmation (rule 3).
        let first = handlers.filter(\.isRecovering).compactMap(\.attended?.lowerBound).max() ?? 0
        return (first...establishment.invitations).contains { round in
            let counts = { (handler: LearnerHandler) in
                handler.hasPromised && handler.attended?.contains(round) == true
            }
            let promised = attendance(durable, counts)
            return isEnough(
                rulesOutProposal(durable, by: promised.present)
                    ? promised : attendance(durable) { counts($0) && !$0.isAhead })
        }
    }

    /// Picks an epoch above all known epochs. If a quorum may have written in epochs that no
    /// present voter remembers, the epoch is derived from the clock.
    private mutating func chooseEpoch(
        among present: Attendance, on basis: ElectionBasis, _ durable: borrowing DurableState,
        into effects: inout [QuorumPeer.Effect]
    ) {
        // A standalone server has data but has never entered an epoch, so no quorum can have written
        // anything later.
        let isLossy =
            basis == .editedList
            || basis == .bestSurvivor && (initialEpoch > 0 || initialZxid <= .zero)
        let isPartial = basis == .bootstrap && !present.absent.isEmpty
        if isLossy || isPartial {
            // The clock alone is not enough if the known epochs have recently come from it too.
            epoch = max(epoch + QuorumSettings.maximumMissedElections, epochByClock)
        }
        if isPartial { effects.append(.report(.foundedWithout(present.absent))) }

        let reportsLoss = isLossy && (basis == .editedList || !present.hasOnlyCopy)
        if basis == .editedList, let servers = present.leftOutQuorum {
            effects.append(.report(.quorumLeftOut(after: initialZxid, servers)))
        } else if reportsLoss {
            let servers = (present.voters(.recovering) + present.absent).sorted()
            effects.append(.report(.writesMayBeLost(after: initialZxid, servers)))
        }

        // Rule 10. An empty tree has no sessions to end.
        let followsLoss =
            (reportsLoss || inheritsLoss(from: present, durable)) && initialZxid > .zero
        let nonce = settings.nonce(of: epoch, followsLoss: followsLoss)

        // Use the latest lineage: a learner with the same log may have entered an epoch that this
        // server missed, and a third server may have served clients in that epoch.
        let summaries = present.present.compactMap(\.summary)
        let latest = summaries.filter { $0.last == durable.summary.last }.max {
            $0.epoch < $1.epoch
        }
        lineage =
            initialZxid <= .zero
            ? latest?.lineage ?? Lineage() : durable.summary.lineage(restoredFrom: summaries)
        lineage.enter(epoch, nonce: nonce, after: initialZxid)
        let knowsIDs = present.present.filter { $0.summary != nil }
        history =
            latestID(among: summaries, durable.summary)
            ?? (present.verifier.isQuorum(knowsIDs.map(\.id))
                ? HistoryID(value: nonce, epoch: epoch) : nil)
    }

    /// Whether a loss was accepted before this election, and this server's lineage does not show it
    /// yet. Either `recover-quorum` has removed the other voters, or a learner has entered an epoch
    /// that this server missed.
    private func inheritsLoss(from present: Attendance, _ durable: borrowing DurableState) -> Bool {
        let isForced = durable.summary.lostVoters.contains {
            !present.verifier.voters.contains($0)
        }
        let hasMissedEpoch = present.present.contains {
            $0.summary?.lineage.lossEpoch ?? 0 > initialEpoch
        }
        return isForced || hasMissedEpoch
    }

    /// The history id of the voter that has entered the latest epoch. A voter that has missed an
    /// epoch may have an outdated id, and one without transactions may have a foreign one.
    private func latestID(among voters: [LogSummary], _ own: LogSummary) -> HistoryID? {
        voters.filter {
            $0.history != nil && $0.epoch >= own.epoch && ($0.last > .zero || own.last <= .zero)
        }
        .max { $0.epoch < $1.epoch }?.history
    }

    private func invitation(_ durable: borrowing DurableState) -> LeaderMessage {
        var summary = durable.summary
        (summary.lineage, summary.history) = (lineage, history)
        (summary.last, summary.committed) = (lastProposed, knownCommitted)
        summary.proposedConfiguration = durable.membership.proposed?.text
        return .leaderInfo(
            epochZxid, protocolVersion: LearnerInfo.currentProtocol, summary: summary)
    }

    /// Sends LEADERINFO to the learners that have introduced themselves, if rule 3 allows it.
    mutating func invite(_ durable: borrowing DurableState, into effects: inout [QuorumPeer.Effect])
    {
        let countsRecovering =
            stage == .inviting && establishment?.gathered?.needsRecoveringVoters == true
        let invited = handlers.indices.filter { index in
            guard handlers[index].phase == .introduced else { return false }
            if !handlers[index].isRecovering || countsRecovering { return true }
            guard isBroadcasting else { return false }
            if handlers[index].awaitedRound == nil {
                handlers[index].awaitedRound = round(
                    following: [settings.server], durable.membership)
                if handlers[index].awaitedRound != 0 { requestConfirmation(into: &effects) }
            }
            return handlers[index].awaitedRound ?? .max <= rounds.confirmed
        }
        if stage == .inviting, !invited.isEmpty { pingInvited(into: &effects) }
        for index in invited {
            handlers[index].phase = .invited
            // Apache's servers answer no ping yet, and are assumed to keep their disks.
            let answersPings = handlers[index].isAviary
            handlers[index].attended = establishment.map {
                $0.invitations...(answersPings ? $0.invitations : .max)
            }
            send(invitation(durable), to: index, into: &effects)
        }
    }

    /// Pings the learners that were already sent LEADERINFO (rule 4). A reply proves that the
    /// learner had not lost its data by the time the newly connected learners left their former
    /// leader.
    private mutating func pingInvited(into effects: inout [QuorumPeer.Effect]) {
        establishment?.invitations += 1
        guard let round = establishment?.invitations else { return }
        for index in handlers.indices
        where handlers[index].phase >= .invited && handlers[index].isAviary {
            send(.confirm(round: round), to: index, into: &effects)
        }
    }
}
