import AviaryCore

extension Knobs {
    /// Sets up a run of the search: a small ensemble with little traffic, whose members soon need a
    /// snapshot if they lag. The knobs of storage and of the clients' requests stay as they were drawn.
    mutating func useSearch(_ random: inout SeededRandom) {
        func pick<Value>(_ values: Value...) -> Value { values[random.below(values.count)] }
        func oneIn(_ count: Int) -> Bool { random.below(count) == 0 }

        voters = pick(2, 3, 3, 3, 3, 3, 3, 3, 4, 5)
        observers = voters == 5 ? 0 : pick(0, 1, 1, 5 - voters)
        breaksAssumptions = false
        foundsWithAllVoters = true

        // A step takes far less time than any timeout, so that a held event need not cause one.
        (tick, initLimit, syncLimit, maximumNotificationTicks) = (100_000, 10, pick(2, 2, 4), 2)
        (linkDelay, diskDelay, busyReaders) = (pick(300, 1000), pick(200, 1000), 1000)
        (faultTicks, faultLength) = (1000, Int(tick) * pick(1, 1, 6))
        (diskFaults, endOfEpoch) = (false, .max)
        takesSingleSteps = !oneIn(4)

        // The last client is the operator's, and sends only what the search asks for.
        (clients, hasIdleClient, reconfiguresAtRandom) = (2, true, false)
        (thinkTime, pipelineDepth, sessionTicks) = (Int(tick) * pick(1, 4), 3, 16)
        (leaderServes, localSessions, hasForeignRequests) = (true, false, false)
        (maximumFrameLength, globalOutstandingLimit) = (0xf_ffff, 1000)

        (historyLimit, readsLog) = (pick(2, 2, 10), oneIn(4))
        forceSnapshotSync = random.below(5) < 3
        (snapCount, snapshotPieceBytes, preallocateBytes) = (pick(10, 1000, 1000), 4096, 0)
        batchBytes = pick(300, 2 << 20, 2 << 20)
        runBytes = pick(1, 60 << 10)
        holdsConnections = oneIn(2)
        killsProcesses = oneIn(2)
        hasPriorities = oneIn(8)
        if oneIn(10) { habits = Set(ApacheHabit.drawn.filter { _ in oneIn(2) }) }

        // How the members change. The checker can follow that only with majorities.
        let grouping = exchange(&self.grouping, with: .majority)
        switch random.below(12) {
        case 0: grows = true
        case 1 where voters > 2:
            (addsVoterByHand, removesVoterByHand) = pick((true, false), (false, true))
        case 1...3:
            if voters > 2 { self.grouping = grouping }
            observerMasters = observers > 0 && habits.isEmpty && oneIn(2)
        default: reconfigures = true
        }
        losesDisks = !grows && !editsLists && oneIn(3)
    }
}
