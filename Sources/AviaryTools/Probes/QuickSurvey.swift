import AviaryClient
import AviaryCommandLine
import AviaryDoctor
import AviaryText
import AviaryWire
import Synchronization
import Zab

/// A survey that goes on without a silent member, for the commands that change settings. It cannot
/// tell that member's health, so it keeps its `EnsembleSurvey` to itself, and no change of members can
/// rest on it.
struct QuickSurvey: Sendable {
    /// In the order of their ids.
    private(set) var members: [SettingsMember]
    /// The named servers that can take a session.
    let servingHosts: [Host]

    private let survey: EnsembleSurvey
    private let probe: ServerProbe
    private let patience = Patience()

    /// - Throws: an exit code if no named server serves.
    init(_ probe: ServerProbe) async throws {
        self.probe = probe
        survey = await EnsembleSurvey(probe, patience: patience).addingSettings(probe)

        let named = survey.servers.prefix(probe.hosts.count)
        guard let first = named.first(where: \.facts.takesWrites) else {
            let reasons = survey.named.map { "\($0.name) \($0.reach.problem ?? "has no quorum")" }
            throw ToolExit.unusable("no server serves: \(reasons.joined(separator: "; "))")
        }
        servingHosts = named.filter(\.facts.takesWrites).map(\.endpoint.host)

        if first.facts.now.mode == .standalone {
            members = [SettingsMember(nil, facts: first.facts, at: first.endpoint)]
            return
        }
        guard let ids = survey.configuration?.ids.sorted() else {
            throw ToolExit.unusable("\(first.endpoint.host) lists no members")
        }
        members = ids.map { [survey] id in
            let own = survey.servers.filter {
                $0.facts.id == id && $0.facts.reach == .answers && $0.facts.now.mode != .standalone
            }
            let server = own.first { $0.facts.now.settings != nil } ?? own.first
            return SettingsMember(id, facts: server?.facts, at: server?.endpoint)
        }

        // A member that was silent at a named address has had its wait, if the others could be reached.
        let waitedFor = isMostlyKnown ? survey.named.filter { $0.reach == .silent }.map(\.id) : []
        await relay(members.filter { !$0.isKnown && !$0.ignoresNode && !waitedFor.contains($0.id) })
    }

    /// Asks these members again, in the way in which each has answered before.
    ///
    /// - Parameter words: asked in addition to `srvr` and `conf`.
    mutating func refresh(_ stale: [SettingsMember], asking words: [String] = []) async {
        let fresh = await stale.concurrentMap { [probe, patience] member in
            guard let endpoint = member.endpoint,
                let facts = await patience.waiting(for: { await Self.ask(words, endpoint, probe) }),
                facts.reach == .answers
            else { return SettingsMember(member.id) }
            return SettingsMember(member.id, facts: facts, at: endpoint)
        }
        replace(fresh)
        await relay(stale.filter { $0.endpoint == nil })
    }

    private var isMostlyKnown: Bool { members.count(where: \.isKnown) * 2 > members.count }

    private static func ask(
        _ words: [String], _ endpoint: MemberLocator.Endpoint, _ probe: ServerProbe
    ) async -> MemberFacts {
        var facts = await probe.status(of: endpoint)
        if facts.now.mode != nil {
            await probe.ask(["conf"] + words, endpoint, into: &facts.now)
        } else if facts.now.isWithoutQuorum {
            await probe.askLocalFacts(endpoint, into: &facts.now)
        }
        return facts
    }

    private mutating func relay(_ wanted: [SettingsMember]) async {
        let ask = { @Sendable [survey, probe] in
            await survey.relayedAnswers(of: wanted.compactMap(\.id), probe)
        }

        // The relay waits for a silent member too. That is worth it only if most members are missing.
        let answers = isMostlyKnown ? await patience.waiting(for: ask) : await ask()
        replace((answers ?? [:]).map { SettingsMember($0, facts: $1) })
    }

    private mutating func replace(_ newer: [SettingsMember]) {
        members = members.map { old in newer.first { $0.id == old.id } ?? old }
    }
}

/// How long a `QuickSurvey` waits for an answer. A slow link or a busy machine delays them all, so that
/// follows from the first server that serves. Until one has answered, there is no limit.
final class Patience: Sendable {
    private let start = ContinuousClock.now
    private let limit = Mutex<Duration?>(nil)

    private static let pollInterval = Duration.milliseconds(20)

    fileprivate init() {}

    fileprivate func noteAnswer() {
        limit.withLock { $0 = $0 ?? max(.milliseconds(500), (ContinuousClock.now - start) * 3) }
    }

    /// Nil if the work takes too long. It is then abandoned, because a probe cannot be cancelled.
    fileprivate func waiting<Result: Sendable>(for work: @escaping @Sendable () async -> Result)
        async -> Result?
    {
        let began = ContinuousClock.now
        let (results, continuation) = AsyncStream.makeStream(of: Result.self)
        Task { continuation.yield(await work()) }

        let timer = Task {
            while limit.withLock({ $0.map { ContinuousClock.now < began + $0 } ?? true }) {
                try await Task.sleep(for: Self.pollInterval)
            }
            continuation.finish()
        }
        defer { timer.cancel() }
        return await results.first { _ in true }
    }
}

extension ServerProbe {
    /// Like `identify`, but a server that outlasts the patience counts as silent.
    func identify(_ endpoint: MemberLocator.Endpoint, within patience: Patience?) async
        -> EnsembleSurvey.Server
    {
        guard let patience else { return await identify(endpoint) }

        let server = await patience.waiting { await identify(endpoint) }
        if server?.facts.takesWrites == true { patience.noteAnswer() }
        let silent = MemberFacts(
            "\(endpoint.host)", reach: .silent, before: MemberSample(), now: MemberSample())
        return server ?? EnsembleSurvey.Server(endpoint: endpoint, facts: silent)
    }
}

extension MemberFacts {
    fileprivate var takesWrites: Bool { now.mode != nil && !now.isLeaderless }
}
