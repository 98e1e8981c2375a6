import AviaryCore
import AviaryWire
import Zab

/// The search: faults that are triggered by the steps of the protocol, instead of by the time.
extension Simulator {
    /// Begins the next chain of faults once the last one has played out. Runs twice a tick, on average.
    func continueSearch() {
        guard let search else { return }
        let hasSettled =
            isServing && now > search.lastFaultAt + knobs.tick / 2
            || now > search.faultsEndAt + 2 * silenceLimit
        if hasSettled, search.chainsLeft == 0, now >= search.faultsEndAt {
            faultsEnd = now
            return heal()
        }

        schedule(.injectFault, in: upTo(knobs.tick))
        followNewestLeader()
        guard hasSettled, search.chainsLeft > 0 else { return }

        note("a chain of faults begins")
        self.search?.beginChain()
        let victim = (oneIn(3) ? leader : nil) ?? random.below(members.count)
        stir(at: victim, beside: leader == victim ? nil : leader)
    }

    /// Lets a fault fall on an event, if it is a step of the protocol and the search chooses it.
    ///
    /// - Returns: whether the event is held back, and has been scheduled again.
    func intercept(_ event: SimulationEvent) -> Bool {
        guard now < faultsEnd, let step = protocolStep(of: event),
            search?.strikes(step.kind) == true, let fault = search?.drawFault()
        else { return false }

        note("the search aims \(fault) at \(step.kind) of \(members[step.member].id)")
        guard fault == .hold else {
            inject(fault, at: step.member, beside: step.sender ?? counterpart(of: step.member))
            return false
        }

        // A delay alone changes little. What matters is what overtakes the event.
        let isScheduled = hold(event, step)
        if !oneIn(3) { stir(at: step.member, beside: step.sender) }
        return isScheduled
    }

    /// Makes the ensemble take further steps: by a fault other than a delay, often with some writes.
    private func stir(at member: Int, beside other: Int?) {
        var fault = SearchFault.hold
        while fault == .hold, let drawn = search?.drawFault() { fault = drawn }
        inject(fault, at: member, beside: other ?? counterpart(of: member))
        if oneIn(2) { askOperator(forWrites: 1 + random.below(4)) }
    }

    /// The leader that a member is connected to, or else any other member.
    private func counterpart(of member: Int) -> Int {
        members[member].server?.leader?[.acceptor].node
            ?? (member + 1 + random.below(members.count - 1)) % members.count
    }

    // MARK: Faults

    /// - Returns: whether the event has been scheduled again. If not, it must be performed, and then waits
    ///   in its place on the link or in the member's backlog.
    private func hold(_ event: SimulationEvent, _ step: ProtocolStep) -> Bool {
        count(.hold, meeting: [step.member])
        let end = drawFaultEnd(isLong: oneIn(3))

        // The votes on a link share their events, and so do the reports of a disk.
        if let sender = step.sender, step.kind == .vote || oneIn(2) {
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
        search?.noteFault(from: now, until: now)
        let victim = oneIn(2) ? member : oneIn(4) ? random.below(members.count) : other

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

    /// Separates two members. The others all take one side, or each a random one.
    private func split(_ member: Int, from other: Int) {
        let (end, breaks) = (drawFaultEnd(isLong: !oneIn(4)), oneIn(2))
        let commonSide: Bool? = oneIn(3) ? nil : oneIn(2)
        let side = members.indices.filter { $0 == member || $0 != other && commonSide ?? oneIn(2) }

        for one in side {
            for two in members.indices where !side.contains(two) {
                cut(one, two, until: end, isOneWay: false, breaks: breaks)
            }
        }
    }

    /// Half of the members that stop are back while the others still act on that.
    private func restartSoon(_ member: Int) {
        if oneIn(2) { schedule(.start(member), at: drawFaultEnd(isLong: false)) }
    }

    /// A short fault lasts for some steps, and a long one for some timeouts.
    private func drawFaultEnd(isLong: Bool) -> Int64 {
        let step = Int64(knobs.linkDelay + knobs.diskDelay)
        let length =
            isLong ? silenceLimit + upTo(4 * silenceLimit) : step + upTo(step << random.below(7))
        search?.noteFault(from: now, until: now + length)
        return now + length
    }

    private var silenceLimit: Int64 { members[0].quorum.silenceLimit * 1000 }

    private func count(_ fault: SearchFault, meeting indices: [Int]) {
        for stage in indices.compactMap({ members[$0].server?.core.stage }) {
            search?.coverage[fault, stage] += 1
        }
    }
}
