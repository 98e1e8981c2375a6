import AviaryClient
import AviaryCommandLine
import AviaryDoctor
import AviaryText
import AviaryWire
import Zab

/// Asks every member for its `conf`. `EnsembleSurvey` waits seconds for a silent member, because it must
/// judge that member's health. This survey goes on without it.
struct SettingsSurvey: Sendable {
    private typealias Server = EnsembleSurvey.Server

    /// In the order of their ids.
    private(set) var members: [SettingsMember] = []
    /// The named servers that can take a session.
    let servingHosts: [Host]

    private let probe: ServerProbe
    /// The named server that passes on the answers of members that this command cannot reach.
    private let source: MemberLocator.Endpoint
    /// How long to wait for a member, judging by the fastest one.
    private let patience: Duration

    private var isMostlyKnown: Bool { members.count(where: \.isKnown) * 2 > members.count }

    /// - Parameter words: asked in addition to `srvr` and `conf`.
    /// - Throws: an exit code if no named server serves.
    init(_ probe: ServerProbe, asking words: [String]) async throws {
        self.probe = probe
        let start = ContinuousClock.now
        let endpoints = probe.hosts.map {
            MemberLocator.Endpoint(host: $0, isEncrypted: probe.isEncrypted)
        }

        var patience: Duration?
        let named = await endpoints.gathering {
            await Self.ask($0, probe, words)
        } deadline: { (answers: [Server]) in
            guard answers.contains(where: \.takesWrites) else { return nil }
            patience = Self.patience(since: start)
            return patience.map { start + $0 }
        }
        self.patience = patience ?? Self.patience(since: start)

        guard let first = named.first(where: \.takesWrites) else {
            let reasons = named.map {
                "\($0.facts.name) \($0.facts.reach.problem ?? "has no quorum")"
            }
            throw ToolExit.unusable("no server serves: \(reasons.joined(separator: "; "))")
        }
        source = first.endpoint
        servingHosts = named.filter(\.takesWrites).map(\.endpoint.host)

        if first.facts.now.mode == .standalone {
            members = [SettingsMember(nil, facts: first.facts, at: first.endpoint)]
            return
        }

        let locator = try await locator(from: first)
        members = await find(locator, among: named, words)

        // A member that was silent at a named address has had its wait, if the others could be reached.
        let silent = probe.hosts.filter { host in !named.contains { $0.endpoint.host == host } }
        let waitedFor = locator.configuration.members.filter { member in
            isMostlyKnown && locator.endpoints(of: member).contains { silent.contains($0.host) }
        }
        let missing = members.filter { member in
            !member.isKnown && !member.ignoresNode && !waitedFor.contains { $0.id == member.id }
        }
        await addRelayedAnswers(of: missing)
    }

    /// Asks these members again, in the way in which each has answered before.
    mutating func refresh(_ stale: [SettingsMember]) async {
        let deadline = ContinuousClock.now + patience
        let fresh = await stale.filter { $0.endpoint != nil }.gathering { [probe] member in
            guard let endpoint = member.endpoint else { return member }
            let facts = await Self.ask(endpoint, probe, []).facts
            return facts.reach == .answers
                ? SettingsMember(member.id, facts: facts, at: endpoint) : SettingsMember(member.id)
        } deadline: { _ in
            deadline
        }

        replace(stale.map { SettingsMember($0.id) })
        replace(fresh)
        await addRelayedAnswers(of: stale.filter { $0.endpoint == nil })
    }

    /// A slow link or a busy machine delays every answer, so the wait grows with the first one's.
    private static func patience(since start: ContinuousClock.Instant) -> Duration {
        max(.milliseconds(500), (ContinuousClock.now - start) * 3)
    }

    private static func ask(
        _ endpoint: MemberLocator.Endpoint, _ probe: ServerProbe, _ words: [String]
    ) async -> Server {
        var facts = await probe.status(of: endpoint)
        if facts.now.mode != nil {
            await probe.ask(["conf"] + words, endpoint, into: &facts.now)
        } else if facts.now.isWithoutQuorum {
            await probe.askLocalFacts(endpoint, into: &facts.now)
        }
        return Server(endpoint: endpoint, facts: facts)
    }

    private func locator(from server: Server) async throws -> MemberLocator {
        var list = server.facts.now.memberList
        if list == nil {
            list = try await probe.withSession(at: source.host) { try await $0.members() }
        }
        guard let list else { throw ToolExit.unusable("\(source.host) lists no members") }
        return MemberLocator(
            configuration: list, source: source.host, isEncrypted: probe.isEncrypted)
    }

    private func find(_ locator: MemberLocator, among named: [Server], _ words: [String]) async
        -> [SettingsMember]
    {
        let listed = locator.configuration.members
        let unnamed = listed.filter { member in
            !named.contains { $0.isMember(member, in: locator) }
        }
        let untried = unnamed.flatMap(locator.endpoints).filter { !probe.hosts.contains($0.host) }

        let deadline = ContinuousClock.now + patience
        let others = await untried.gathering { [probe] in
            await Self.ask($0, probe, words)
        } deadline: { _ in
            deadline
        }

        return listed.sorted { $0.id < $1.id }.map { member in
            let matches = (named + others).filter { $0.isMember(member, in: locator) }
            let server = matches.first { $0.facts.now.settings != nil } ?? matches.first
            return SettingsMember(member.id, facts: server?.facts, at: server?.endpoint)
        }
    }

    private mutating func addRelayedAnswers(of wanted: [SettingsMember]) async {
        let isSourceAviary = members.contains { $0.endpoint == source && $0.report != nil }
        if wanted.isEmpty || !isSourceAviary { return }

        // The source waits for a silent member too. That is worth it only if most members are missing.
        let deadline = isMostlyKnown ? ContinuousClock.now + patience : nil
        let relays = await [source].gathering { [probe] in
            await MemberRelay(asking: $0, probe)
        } deadline: { _ in
            deadline
        }

        guard let relay = relays.compactMap(\.self).first else { return }
        replace(
            wanted.compactMap(\.id).compactMap { id in
                relay[id].map { SettingsMember(id, facts: $0) }
            })
    }

    private mutating func replace(_ newer: [SettingsMember]) {
        members = members.map { old in newer.first { $0.id == old.id } ?? old }
    }
}

extension EnsembleSurvey.Server {
    fileprivate var takesWrites: Bool { facts.now.mode != nil && !facts.now.isLeaderless }

    /// Goes by the server's own id and member list, and without `conf` by its address.
    fileprivate func isMember(_ member: EnsembleConfiguration.Member, in locator: MemberLocator)
        -> Bool
    {
        guard facts.reach == .answers, facts.now.mode != .standalone else { return false }
        guard let id = facts.now.serverID else {
            return locator.endpoints(of: member).contains { $0.host.isSame(as: endpoint.host) }
        }
        guard id == member.id else { return false }

        // Any server may listen at a guessed address.
        guard endpoint.isGuess, let list = facts.now.memberList else { return true }
        return list.member(id)?.addresses[0].quorumPort == member.addresses[0].quorumPort
    }
}

extension Array where Element: Sendable {
    /// Transforms all elements at the same time, and returns the results that arrive by the deadline, in
    /// the order of their arrival. The rest are abandoned, because a probe cannot be cancelled.
    ///
    /// - Parameter deadline: receives the results so far, until it returns a time.
    fileprivate func gathering<Result: Sendable>(
        _ transform: @escaping @Sendable (Element) async -> Result,
        deadline: ([Result]) -> ContinuousClock.Instant?
    ) async -> [Result] {
        let (arrivals, continuation) = AsyncStream.makeStream(of: Result.self)
        for element in self {
            Task { continuation.yield(await transform(element)) }
        }

        var results: [Result] = []
        var timer: Task<Void, any Error>?
        var iterator = arrivals.makeAsyncIterator()
        while results.count < count {
            if timer == nil, let end = deadline(results) {
                timer = Task {
                    try await Task.sleep(until: end)
                    continuation.finish()
                }
            }
            guard let result = await iterator.next(isolation: #isolation) else { break }
            results.append(result)
        }

        timer?.cancel()
        return results
    }
}
