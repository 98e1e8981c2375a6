import AviaryCore
import AviaryWire
import DequeModule
import Zab

/// Simulates members, clients, links, disks and time, deterministically from one seed. The
/// simulator is the driver of each `ServerCore`: it executes each step's effects, and reports the
/// results.
package final class Simulator {
    package let seed: UInt64
    package let knobs: Knobs
    let sabotage: Sabotage?
    /// Scripted faults. If there are any, no random ones happen.
    private let script: [(at: Int64, fault: Scenario.Fault)]
    var random: SeededRandom
    var incarnations: SeededRandom
    var now: Int64 = 0
    var agenda = Agenda<SimulationEvent>()
    var journal: Journal
    let members: [SimulatedMember]
    var clients: [SimulatedClient] = []
    var network: Network
    var wireCount = 0
    var checker: ProtocolChecker
    var contract = ClientChecker()
    var availability = AvailabilityChecker()
    private var feedCheckers: [FeedChecker] = []
    /// Nil if faults fall at random times, or follow a script.
    var search: Search?
    /// The time at which all faults end. A search brings it forward when its last chain is over.
    var faultsEnd: Int64
    var ending = Ending.faults
    var healedAt: Int64?
    var bulkLoadUntil: Int64 = 0
    /// Whether the next fault is a power failure.
    var isPowerFailing = false
    /// Whether a member was given a restored disk, or another ensemble's.
    var hadOtherHistory = false
    /// The nonce of the first epoch of the history that was served last.
    var origin: UInt64?
    var losses = LossChecker()
    var statistics = SimulationStatistics()
    private(set) var eventCount = 0

    /// The phases of a run.
    enum Ending: Hashable {
        /// Faults are being injected, or have just ended.
        case faults
        /// All faults have ended, and the ensemble must serve again by the limit.
        case healed(limit: Int64)
        /// Clients send nothing more, and all members must converge by the limit.
        case quiet(limit: Int64)
        case done
    }

    /// A run with more events than this counts as a livelock.
    private static let maximumEvents = 3_000_000

    /// - Parameters:
    ///   - scenario: settings and faults that are fixed instead of random.
    ///   - searches: whether faults are aimed at the steps of the protocol; see `Search`.
    ///   - journalLines: how many of the last events are kept as text.
    ///   - sink: receives each event as text, immediately.
    ///   - uptime: the machines' minimum uptime in microseconds, from which session ids are
    ///     derived.
    ///   - externalClients: the number of hosts with real clients, for a `SimulatedEnsemble`.
    package init(
        seed: UInt64, scenario: Scenario? = nil, searches: Bool = false, sabotage: Sabotage? = nil,
        journalLines: Int = 0, uptime: Int64 = 3_600_000_000, externalClients: Int? = nil,
        sink: ((String) -> Void)? = nil
    ) {
        self.seed = seed
        self.sabotage = sabotage
        var random = SeededRandom(seed: seed &+ 1)
        for _ in 0..<8 { _ = random.next() }
        var knobs = Knobs(&random)
        var rare = SeededRandom(seed: ~seed)
        if let externalClients {
            knobs.useDefaults(externalClients: externalClients)
        } else if searches {
            knobs.useSearch(&rare)
        } else {
            knobs.drawRare(&rare)
            if scenario == nil {
                knobs.drawDeployment(&rare)
                var limits = SeededRandom(seed: seed &* 31)
                knobs.drawLimits(&limits)
                knobs.drawSite(&limits)
                knobs.drawBudgets(&limits)
                knobs.drawHolding(&limits)
                knobs.drawClients(&limits)
                // The seeds that expose each injected bug stay the same.
                if sabotage == nil {
                    knobs.drawMaintenance(&limits)
                    knobs.drawRuns(&limits)
                    knobs.drawIsolation(seed: seed)
                }
                knobs.keeperExtensions = seed >= Knobs.firstSeedWithExtensions && seed % 2 == 0
            }
        }
        for setting in scenario?.settings ?? [] { knobs.set(setting.name, to: setting.value) }
        script = scenario?.faults ?? []
        self.knobs = knobs
        if searches { search = Search(knobs, seed: rare.next()) }
        incarnations = rare
        journal = Journal(limit: journalLines, sink: sink)
        faultsEnd = max(
            Int64(knobs.faultTicks) * knobs.tick, Int64(knobs.firstClientAt),
            (script.last?.at ?? 0) + knobs.tick)
        var memberKnobs = knobs
        if sabotage == .overflowsEpochs { memberKnobs.endOfEpoch = .max }
        if sabotage == .writesWithoutWindow { memberKnobs.writeWindowBytes = 1 << 30 }
        if sabotage == .proposesAllForwarded { memberKnobs.learnerWindowBytes = 1 << 30 }
        members = (0..<knobs.members).map { [memberKnobs] index in
            let drift = knobs.clockDrift
            let clock = SimulatedClock(
                offset: uptime + Int64(random.below(1_000_000_000)),
                wallOffset: 1_800_000_000_000_000 + Int64(random.below(10_000_000)),
                drift: Int64(random.below(2 * drift + 1) - drift))
            return SimulatedMember(index, memberKnobs, clock: clock, diskSeed: random.next())
        }
        network = Network(nodes: knobs.members + knobs.clients, members: knobs.members)
        checker = ProtocolChecker(knobs)
        checker.allowsDiskBypass = sabotage != .waitsForOwnDisk
        self.random = random
        if knobs.hasExternalClients { return }
        clients = (0..<knobs.clients).map { SimulatedClient($0, knobs, seed: self.random.next()) }
        // An injected bug is for the checker of its own rule to find.
        if sabotage != nil { return }
        feedCheckers = [200, 3000].map { FeedChecker(seed: seed &* 7 &+ UInt64($0), pause: $0) }
    }

    /// Runs with faults and then without, checking the invariants throughout.
    package func run() -> SimulationOutcome {
        if knobs.grows { beginGrown() }
        for index in members.indices {
            // Members start in a random order.
            let range = knobs.grows ? knobs.initLimit * knobs.tick / 2 : knobs.tick
            schedule(.start(index), in: upTo(range))
        }
        for index in clients.indices {
            schedule(.client(index), in: Int64(knobs.firstClientAt) + upTo(4 * knobs.tick))
        }
        for (index, fault) in script.enumerated() { schedule(.scripted(index), at: fault.at) }
        let firstFaultAt = search == nil ? 5 * knobs.tick : knobs.tick
        schedule(.injectFault, at: script.isEmpty ? firstFaultAt : faultsEnd)
        schedule(.inspect, in: knobs.tick)
        if knobs.realTimeouts { schedule(.probe, in: 0) }
        while violation == nil, ending != .done, agenda.firstTime != nil { advance() }
        return outcome
    }

    /// Performs the next event on the agenda.
    func advance() {
        guard let (time, next) = agenda.next() else { return }
        now = max(now, time)
        checker.now = now
        eventCount += 1
        journal.mix(now)
        journal.mix(next.code)
        if search == nil || !intercept(next) { performOrQueue(next) }
        for index in feedCheckers.indices { feedCheckers[index].act(in: self) }
        if eventCount > Self.maximumEvents {
            fail(.liveness, "the run continues for ever without progress")
        }
    }

    package var violation: Violation? { checker.violation ?? contract.violation }

    private var outcome: SimulationOutcome {
        statistics[.happenings] = eventCount
        statistics[.secondTierRuns] = mayHaveTwoHistories ? 1 : 0
        statistics[.simulatedMilliseconds] = Int(now / 1000)
        statistics[.localSessionsUpgraded] = checker.history.model.upgraded
        statistics[.aclsInherited] = checker.history.model.inheritedCount
        statistics[.commits] = checker.history.entries.count
        return SimulationOutcome(
            seed: seed, violation: violation, trace: journal.trace, statistics: statistics,
            coverage: search?.coverage ?? SearchCoverage(), lastEvents: journal.lines)
    }

    // MARK: Time and randomness

    func schedule(_ event: SimulationEvent, in delay: Int64) {
        agenda.add(event, at: now + max(0, delay))
    }

    func schedule(_ event: SimulationEvent, at time: Int64) {
        agenda.add(event, at: max(now, time))
    }

    func upTo(_ limit: Int64) -> Int64 { Int64(random.below(max(1, Int(limit)))) }

    func oneIn(_ count: Int) -> Bool { random.below(count) == 0 }

    func note(_ line: @autoclosure () -> String) { journal.note(now, line()) }

    func fail(_ invariant: Violation.Invariant, _ detail: String) {
        checker.fail(invariant, detail)
    }

    // MARK: Events

    /// A paused or busy member's events are queued until it resumes.
    private func performOrQueue(_ event: SimulationEvent) {
        if let node = event.node, node < members.count,
            members[node].isStopped(at: now) || !members[node].backlog.isEmpty
        {
            if case .start = event {
            } else {
                members[node].backlog.append(event)
                return
            }
        }
        perform(event)
    }

    func perform(_ event: SimulationEvent) {
        switch event {
        case .start(let index): start(index)
        case .resume(let index): resume(index)
        case .timer(let index, let life, let due):
            if let server = live(index, life) { timerFired(due, at: server) }
        case .endRun(let index, let life): if let server = live(index, life) { endRun(of: server) }
        case .disk(let index, let life): if let server = live(index, life) { workDisk(server) }
        case .snapshots(let index, let life):
            if let server = live(index, life) { workSnapshots(server) }
        case .diskReport(let report, let index, let life):
            if let server = live(index, life) { deliverDiskReport(report, to: server) }
        case .listen(let index, let life):
            if let server = live(index, life), server.listensAt.map({ $0 <= now }) ?? false {
                listen(server)
            }
        case .dialed(let one, let other): dialed(one, other)
        case .vote(let from, let to): deliverVote(from, to)
        case .voterLost(let other, let index, let life):
            if let server = live(index, life) { voterLost(other, at: server) }
        case .opened(let wire): open(wire)
        case .announce(let wire): announce(wire)
        case .unpark(let wire): unpark(wire)
        case .arrive(let wire, let side): arrive(wire, side)
        case .outbox(let connection, let index, let life):
            if let server = live(index, life) { emptyOutbox(of: connection, server) }
        case .arriveMore(let wire): takeMore(wire)
        case .writable(let wire): becameWritable(wire)
        case .client(let index): act(clients[index])
        case .crash(let index): if let index { crash(index) } else { failPower() }
        case .injectFault: if search == nil { injectRandomFault() } else { continueSearch() }
        case .drain(let index, let life): if let server = live(index, life) { drain(server) }
        case .scripted(let number): carryOut(script[number].fault)
        case .inspect: inspect()
        case .probe: probeAvailability()
        }
    }

    func live(_ index: Int, _ life: Int) -> LiveServer? {
        guard let server = members[index].server, server.life == life else { return nil }
        return server
    }
}

/// How a run ended.
package struct SimulationOutcome: Sendable {
    package let seed: UInt64
    package let violation: Violation?
    /// A hash of the run: equal for the same seed, and different if any event differed.
    package let trace: UInt64
    package let statistics: SimulationStatistics
    /// Empty unless the run was a search.
    package let coverage: SearchCoverage
    package let lastEvents: [String]
}
