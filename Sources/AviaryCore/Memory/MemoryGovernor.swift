import AviaryWire

/// Decides what a member does as it nears its memory limit: it takes a measurement, and returns limits
/// and remedies. Between measurements, it decides which sessions are admitted. Decision 0038 lists the rules.
///
/// Everything that these rules remember is here. The rules for leasing buffers run for each request, and
/// so stay in `ConnectionTable+Leases.swift`; they only get their limit from here.
struct MemoryGovernor: Sendable {
    /// Nil while the memory is not measured, as in a server that shares its process with an application.
    private(set) var measured: MeasuredMemory?
    /// The unexplained memory from before clients released `MeasuredMemory.releasedBytes`.
    private var baselineBytes = 0
    /// The lowest use since the last excess.
    private var relievedBytes = 0
    /// The lowest `MemoryUse.residue` since the last urgent trim, which another trim would not return.
    private var untrimmableBytes = 0
    /// The memory that the remedies are freeing, which the last measurement still included.
    private var freeingBytes = 0
    private var treeRoom = TreeRoom()
    private var evicted = EvictedSessions()

    /// Takes a measurement. The caller must apply both results before it asks for a `refusal`.
    ///
    /// - Parameters:
    ///   - holders: lists what the connections hold. That visits them all, so only a shortage calls it.
    ///   - trim: returns free pages to the system, and measures the process again.
    mutating func review(
        _ use: MemoryUse, limitBytes: Int, at now: Now, holders: () -> MemoryHolders,
        trim: () -> Int?
    ) -> (limits: MeasuredLimits, remedies: MemoryRemedies) {
        evicted.removeLapsed(at: now)
        guard use.process != nil else {
            forgetMeasurements()
            return (MeasuredLimits(), MemoryRemedies())
        }

        // Decided on a copy, because a trim may yet replace this measurement.
        let thresholds = MemoryThresholds(limit: limitBytes)
        untrimmableBytes = min(untrimmableBytes, use.residue)
        var trial = self
        let decision = trial.decide(on: use, thresholds, at: now, holders: holders)
        guard needsUrgentTrim(before: decision.remedies, use, thresholds) else {
            self = trial
            return decision
        }

        var trimmed = use
        trimmed.process = trim() ?? use.process
        untrimmableBytes = trimmed.residue
        return decide(on: trimmed, thresholds, at: now, holders: holders)
    }

    /// Why there is no memory for a session; nil if there is.
    ///
    /// - Parameters:
    ///   - session: `.none` for a new one.
    ///   - isAlive: false if the session is unknown here. Its client is then left to learn of its expiry.
    ///   - clientBytes: what connections and watches take now, with the connection that asks.
    ///   - growthBytes: how much the connections can grow beyond that.
    mutating func refusal(of session: SessionID, isAlive: Bool, clientBytes: Int, growthBytes: Int)
        -> ConnectionEnd?
    {
        guard let measured else { return nil }

        // A crowd can arrive between two measurements, and must not all be given the same room.
        let addedBytes = clientBytes - measured.use.connections - measured.use.watches

        // An evicted session will set its watches again. Those are lasting use, so other clients'
        // buffers do not count against them.
        if isAlive, let neededBytes = evicted[session] {
            guard measured.lastingSpareBytes() - addedBytes >= neededBytes else {
                return .noRoomForWatches(session, bytes: neededBytes)
            }
            evicted.noteReturn(of: session, measured)
        }

        // A new client loses nothing by trying another member, while one that resumes could lose its
        // locks. So the first is refused before a shortage, and the second only well into one.
        let margin =
            session == .none
            ? measured.margin(forGrowthBy: growthBytes) : -measured.thresholds.tolerance

        // Memory that has gone since the measurement is likely to be what the remedies have freed, and
        // must not be subtracted twice.
        let changedBytes =
            addedBytes > 0 ? addedBytes - freeingBytes : min(addedBytes, -freeingBytes)
        return measured.spareBytes(margin: margin) >= changedBytes ? nil : .outOfMemory
    }

    /// Evicted sessions are kept, because their watches are as large as before.
    private mutating func forgetMeasurements() {
        var fresh = MemoryGovernor()
        fresh.evicted = evicted
        self = fresh
    }

    private mutating func decide(
        on use: MemoryUse, _ thresholds: MemoryThresholds, at now: Now, holders: () -> MemoryHolders
    ) -> (limits: MeasuredLimits, remedies: MemoryRemedies) {
        let next = MeasuredMemory(
            use: use, thresholds: thresholds, releasedBytes: followRelease(to: use),
            excessBytes: findExcess(in: use, thresholds))
        measured = next
        treeRoom.record(next)
        let limits = MeasuredLimits(
            treeBytes: treeRoom.limitBytes, bufferBytes: next.bufferLimitBytes,
            cacheBytes: next.cacheLimitBytes)

        let remedies = MemoryRemedies(next, holders: holders)
        freeingBytes = remedies.freedBytes
        for case (let holder, .watchMemory) in remedies.closed {
            evicted.insert(holder, next, at: now)
        }
        return (limits, remedies)
    }

    /// Whether free pages must go back to the system before this measurement counts. Otherwise it
    /// would close connections, and refuse writes, to make room that is already free.
    ///
    /// `releasedBytes` cannot answer that: it assumes that new allocations reuse the free pages, while
    /// the allocator may as well take those that an earlier trim has returned.
    private func needsUrgentTrim(
        before remedies: MemoryRemedies, _ use: MemoryUse, _ thresholds: MemoryThresholds
    ) -> Bool {
        let isUrgent = !remedies.closed.isEmpty || use.total > thresholds.exhausted

        // The trim runs under the core's lock, so it is not repeated until it could return more.
        return isUrgent && use.residue - untrimmableBytes > thresholds.notable
    }

    /// - Returns: the next `MeasuredMemory.releasedBytes`.
    private mutating func followRelease(to use: MemoryUse) -> Int {
        // The estimates say how much clients have released, or taken again.
        let estimatedBytes = measured.map { $0.releasedBytes + $0.use.releasable - use.releasable }

        // The heap can have kept only as much of it as the unexplained memory has grown by.
        let releasedBytes = max(0, min(estimatedBytes ?? 0, use.unexplained - baselineBytes))
        if releasedBytes == 0 { baselineBytes = use.unexplained }
        return releasedBytes
    }

    /// - Returns: the next `MeasuredMemory.excessBytes`.
    private mutating func findExcess(in use: MemoryUse, _ thresholds: MemoryThresholds) -> Int {
        // The process may keep what a remedy has freed, so only further growth is a new excess.
        let usedBytes = use.total - use.caches
        let isExcess = usedBytes > max(thresholds.exhausted, relievedBytes + thresholds.step)
        relievedBytes = isExcess ? usedBytes : min(relievedBytes, usedBytes)
        return isExcess ? usedBytes - thresholds.full : 0
    }
}
