import AviaryWire

/// The leader's heartbeat: it checks its quorum, its disk and its learners.
extension Leader {
    mutating func deadlinePassed(
        at now: Instant, _ durable: inout DurableState, into effects: inout [QuorumPeer.Effect]
    ) {
        extendQuorumDeadline(durable, at: now)
        if min(quorumDeadline, establishment?.deadline ?? quorumDeadline) <= now {
            return stepDown(.noQuorum)
        }
        guard let nextPing, nextPing <= now else { return }
        self.nextPing = now.adding(milliseconds: settings.pingInterval)
        timeline.record(durable.appended, at: now, horizon: settings.lagLimit(isObserver: true))
        guard !durable.hasStalled(against: timeline, settings, at: now),
            !isHoldingUpQuorum(durable, at: now), !isHoldingUpCommits(durable, at: now)
        else { return stepDown(.diskStalled) }
        dropSilent(at: now, into: &effects)
        if isHandedOver() { return }
        reconsiderGathering(&durable, at: now, into: &effects)
        if isBroadcasting {
            guard hasQuorum(durable, at: now) else { return stepDown(.noQuorum) }
            commit(&durable, into: &effects)
            sendCommitsToJoiners(into: &effects)
            dropUnheardIfStalled(at: now, into: &effects)
            repeatConfirmation(durable, into: &effects)
            if settings.holdsConnections { probeQuorum(at: now, into: &effects) }
            resolveMismatches(&durable, at: now, into: &effects)
        }
        ping(lastProposed, into: &effects)
        durable.noteCommitted(into: &effects)
    }

    // MARK: The quorum

    /// Extends the time for which a learner counts as alive. A learner without heartbeats, such as
    /// an Apache server, gets more time until its first ping reply: it sends nothing until it
    /// serves, and a JVM is slow to start.
    mutating func noteAlive(_ index: Int, at now: Instant) {
        let limit =
            if !handlers[index].isAviary && handlers[index].received == nil {
                isBroadcasting ? settings.syncTime : settings.initTime
            } else {
                establishment?.silenceLimit ?? settings.silenceLimit
            }
        handlers[index].aliveUntil = now.adding(milliseconds: limit)
    }

    /// A learner whose message is still arriving counts as alive.
    mutating func receivedBytes(from link: LinkID, at now: Instant) {
        guard let index = index(of: link), handlers[index].phase == .active else { return }
        noteReceived(index, at: now)
        noteAlive(index, at: now)
    }

    /// Disconnects silent followers if commits have stalled. The quorum may be waiting for a
    /// follower whose link has failed in one direction. Once disconnected, that follower enters
    /// LOOKING, and its votes prompt the other followers to leave this leader and hold an election.
    private mutating func dropUnheardIfStalled(
        at now: Instant, into effects: inout [QuorumPeer.Effect]
    ) {
        guard lastCommitted < timeline.position(settings.silenceLimit, before: now),
            settings.applies(.stepDown)
        else { return }
        for (index, handler) in handlers.enumerated().reversed()
        where handler.phase == .active && handler.isAviary && !handler.isObserver
            && handler.aliveUntil <= now
        {
            disconnect(index, .silent, into: &effects)
        }
    }

    private mutating func extendQuorumDeadline(_ durable: borrowing DurableState, at now: Instant) {
        let verifier = durable.membership.verifier
        if verifier.isQuorum([settings.server]) || !settings.applies(.stepDown) {
            quorumDeadline = now.adding(milliseconds: settings.silenceLimit)
        }
        for end in handlers.map(\.aliveUntil) where end > quorumDeadline {
            if verifier.isQuorum(servers { $0.aliveUntil >= end && isOfUse($0) }) {
                quorumDeadline = end
            }
        }
    }

    /// Whether a learner can help to finish the current stage.
    private func isOfUse(_ handler: LearnerHandler) -> Bool {
        // A recovering learner that is not yet invited is waiting for the quorum, and does not
        // count towards it.
        if stage > .gathering, handler.phase == .introduced { return false }
        return stage != .inviting || handler.phase < .accepted || handler.hasPromised
    }

    /// Steps down in the same way as for a stalled disk, provided that the followers can elect a
    /// leader among themselves.
    mutating func handOver(requestedIn requested: Int64, _ durable: borrowing DurableState) {
        guard isBroadcasting, epoch == requested, durable.membership.proposed == nil,
            othersAreQuorum(servers { $0.phase == .active && !$0.isObserver }, durable)
        else { return }
        stepDown(.handOverRequested)
    }

    // MARK: The disk

    /// Whether the other voters could start an epoch, and are waiting only for this server's disk.
    /// The disk is judged against the other voters' progress, so that the leader does not step down
    /// if all disks are slow.
    private mutating func isHoldingUpQuorum(
        _ durable: borrowing DurableState, at now: Instant
    ) -> Bool {
        let goal: LearnerHandler.Phase = stage == .inviting ? .accepted : .synchronized
        let verifier = durable.membership.verifier
        guard let startupLimit = establishment?.silenceLimit, !durable.isQuiet,
            verifier.isQuorum(servers { $0.phase >= goal }),
            othersAreQuorum(verifier.voters, durable)
        else {
            establishment?.holdsUpSince = nil
            return false
        }
        let since = establishment?.holdsUpSince ?? now
        establishment?.holdsUpSince = since
        let isReplaceable = othersAreQuorum(servers { $0.phase >= goal }, durable)
        return since.adding(milliseconds: isReplaceable ? startupLimit / 3 : startupLimit) <= now
    }

    /// Whether a proposal that a quorum has logged has waited for this server's disk for `leaderTimeout`.
    private func isHoldingUpCommits(_ durable: borrowing DurableState, at now: Instant) -> Bool {
        isBroadcasting && durable.isBacklogFull
            && lastCommitted
                < min(
                    loggedByQuorum(durable), timeline.position(settings.silenceLimit, before: now))
    }

    private func othersAreQuorum(_ servers: [ServerID], _ durable: borrowing DurableState) -> Bool {
        durable.membership.verifier.isQuorum(servers.filter { $0 != settings.server })
    }

    // MARK: Digest mismatches

    /// Resolves digest mismatches. A mismatch does not show which side is wrong, so a quorum
    /// decides, once all learners have had time to report. Without a quorum on either side everyone
    /// keeps serving.
    private mutating func resolveMismatches(
        _ durable: inout DurableState, at now: Instant, into effects: inout [QuorumPeer.Effect]
    ) {
        guard !hasMismatch, let first = handlers.lazy.compactMap(\.mismatchSince).min(),
            first.adding(milliseconds: settings.silenceLimit) <= now
        else { return }
        let verifier = durable.membership.verifier
        let differing = handlers.filter { $0.mismatchSince != nil }
        let agreeing = servers {
            $0.phase == .active && $0.mismatchSince == nil && $0.aliveUntil > now
        }
        if verifier.isQuorum(agreeing) {
            effects.append(.sendToLearners(.digestMismatch, differing.map(\.link)))
        } else if verifier.isQuorum(differing.map(\.server)) {
            durable.condition = .suspect
            stepDown(.digestMismatch)
        }
    }
}
