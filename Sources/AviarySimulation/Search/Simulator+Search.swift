import AviaryCore
import AviaryWire
import Zab

/// The search: faults that are triggered by the steps of the protocol, instead of by the time.
extension Simulator {
    /// Begins the next chain of faults once the last one has played out. Runs twice a tick, on average.
    func continueSearch() {
        guard let search else { return }
        let hasSettled = now > search.faultsEndAt + (isServing ? knobs.tick / 4 : 3 * silenceLimit)
        if hasSettled, search.chainsLeft == 0 {
            faultsEnd = now
            return heal()
        }

        schedule(.injectFault, in: upTo(knobs.tick))
        cutFailingLinks(before: nil)
        followNewestLeader()
        guard hasSettled else { return }

        note("a chain of faults begins")
        self.search?.beginChain()
        let victim = (oneIn(4) ? leader : nil) ?? checker.voters[random.below(checker.voters.count)]
        guard let fault = self.search?.drawOpener() else { return }
        inject(fault, at: victim, beside: counterpart(of: victim))

        // Writes leave a member that is gone behind, or a new leader with proposals in flight.
        if oneIn(2) { askOperator(forWrites: 1 + random.below(4)) }
        if oneIn(8) { beginGradualSplit() }
    }

    /// Lets a fault fall on an event, if it is a step of the protocol and the search chooses it.
    ///
    /// - Returns: whether the event is held back, and has been scheduled again.
    func intercept(_ event: SimulationEvent) -> Bool {
        guard now < faultsEnd, let step = protocolStep(of: event) else { return false }
        cutFailingLinks(before: step)

        // Only the voters can break the rules, so the others' steps are struck less often.
        guard isAmongVoters(step) || oneIn(6), let fault = search?.strike(at: step.kind) else {
            return false
        }
        note("the search strikes with \(fault), just before \(step.words)")
        guard fault == .hold else {
            inject(fault, at: step.member, beside: step.sender ?? counterpart(of: step.member))
            return false
        }

        // A long delay is a fault by itself. A short one matters only if something overtakes the event,
        // and mostly comes first in a chain: it sets up a race, whose outcome later faults make last.
        let isLong = search?.strikeCount == 1 ? oneIn(6) : !oneIn(3)
        let isScheduled = hold(event, step, isLong: isLong)
        if !isLong || oneIn(8) { race(step) }
        return isScheduled
    }

    /// Starts something else while a step is held. Often the network then fails in the course of both.
    private func race(_ step: ProtocolStep) {
        guard let fault = search?.drawRival() else { return }
        inject(fault, at: step.member, beside: step.sender ?? counterpart(of: step.member))
        if oneIn(6) { askOperator(forWrites: 1 + random.below(4)) }

        guard oneIn(2) else { return }
        beginGradualSplit()
        if !oneIn(4) { search?.endChain() }
    }

    private func beginGradualSplit() {
        let sender = (oneIn(6) ? nil : leader) ?? random.below(members.count)
        splitGradually(anyMember(but: sender), from: sender)
    }

    private func isAmongVoters(_ step: ProtocolStep) -> Bool {
        [step.member, step.sender ?? step.member].allSatisfy {
            members[$0].server?.core.membership.isVoter != false
        }
    }

    /// The leader that a member is connected to, or else any other member.
    private func counterpart(of member: Int) -> Int {
        members[member].server?.leader?[.acceptor].node ?? anyMember(but: member)
    }

    private func anyMember(but member: Int) -> Int {
        (member + 1 + random.below(members.count - 1)) % members.count
    }

    // MARK: Faults

    /// - Returns: whether the event has been scheduled again. If not, it must be performed, and then waits
    ///   in its place on the link or in the member's backlog.
    private func hold(_ event: SimulationEvent, _ step: ProtocolStep, isLong: Bool) -> Bool {
        count(.hold, meeting: [step.member])
        let end = drawFaultEnd(isLong: isLong)

        // The votes on a link share their events, and so do the reports of a disk.
        if let sender = step.sender, step.kind == .vote || isLong && !oneIn(4) {
            cut(sender, step.member, until: end, isOneWay: true, breaks: false)
            return false
        }
        if case .diskCompletion = step.kind {
            pause(step.member, until: end)
            return false
        }
        note("the event is held until \(Journal.milliseconds(end))")
        schedule(event, at: end)
        return true
    }

    private func inject(_ fault: SearchFault, at member: Int, beside other: Int) {
        search?.noteFault(until: now)
        let victim = !oneIn(3) ? member : oneIn(3) ? random.below(members.count) : other

        switch fault {
        case .hold: preconditionFailure("only an event can be held")
        case .breakLink:
            count(fault, meeting: [member, other])
            note("the links between \(members[member].id) and \(members[other].id) break")
            breakLink(member, other)
        case .split:
            count(fault, meeting: [member, other])
            split(member, from: other)
        case .crash:
            count(fault, meeting: [victim])
            crash(victim)
            restartSoon(victim)
        case .loseDisk:
            guard mayLoseData(of: victim) else { return }
            count(fault, meeting: [victim])
            replaceDisk(of: victim, by: oneIn(4) ? .setAside : .empty)
            restartSoon(victim)
        case .changeMembers:
            if changeMembers(editing: victim) { count(fault, meeting: [member, other]) }
        case .handOver:
            guard let leader else { return }
            count(fault, meeting: [member, other])
            if oneIn(3) { return carryOut(.drain(.member(leader))) }
            transferLeadership(from: leader)
        }
    }

    /// Half of the members that stop are back while the others still act on that.
    private func restartSoon(_ member: Int) {
        if oneIn(2) { schedule(.start(member), at: drawFaultEnd(isLong: false)) }
    }

    /// A short fault lasts for some steps, and a long one for some timeouts.
    func drawFaultEnd(isLong: Bool) -> Int64 {
        let step = Int64(knobs.linkDelay + knobs.diskDelay)
        let length =
            isLong
            ? silenceLimit + upTo(3 * silenceLimit) : 6 * step + upTo(4 * step << random.below(4))
        search?.noteFault(until: now + length)
        return now + length
    }

    private var silenceLimit: Int64 { members[0].quorum.silenceLimit * 1000 }

    func count(_ fault: SearchFault, meeting indices: [Int]) {
        for stage in indices.compactMap({ members[$0].server?.core.stage }) {
            search?.coverage[fault, stage] += 1
        }
    }
}
