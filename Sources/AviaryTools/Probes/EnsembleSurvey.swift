import AviaryClient
import AviaryDoctor
import AviaryText
import AviaryWire
import Zab

/// The named servers and all other members that can be found from them, each probed once.
struct EnsembleSurvey: Sendable {
    struct Server: Sendable {
        let endpoint: MemberLocator.Endpoint
        var facts: MemberFacts
    }

    /// The member list; nil if the server is standalone, or no server supplied the list.
    private(set) var configuration: EnsembleConfiguration?
    /// The probed servers, starting with the servers that the operator named.
    private(set) var servers: [Server]
    /// Why a member was not found at the address that was guessed for it.
    private(set) var failedGuesses: [ServerID: String] = [:]
    /// The members in `failedGuesses` whose host did not respond at all.
    private(set) var unresponsive: [ServerID] = []

    /// What one member says about the others; nil if that was not needed, or no member said.
    private(set) var relay: MemberRelay?
    /// The members that were not named, and that have not answered at a listed or proven address.
    private var unreached: [ServerID] = []

    private let namedCount: Int
    private let patience: Patience?

    /// - Parameters:
    ///   - known: the members to look for; by default the servers are asked for them.
    ///   - patience: only a `QuickSurvey` has one. Others wait until they can judge each member's health.
    init(
        _ probe: ServerProbe, members known: EnsembleConfiguration? = nil, patience: Patience? = nil
    )
        async
    {
        namedCount = probe.hosts.count
        self.patience = patience
        servers = await probe.hosts.concurrentMap { host in
            await probe.identify(
                .init(host: host, isEncrypted: probe.isEncrypted), within: patience)
        }
        guard let locator = await locator(probe, members: known) else { return }
        configuration = locator.configuration
        matchNamedServers(locator)

        var guesses = await findOthers(locator, probe)
        judge(guesses, locator)
        if patience != nil { return }

        if relay == nil, !unreached.isEmpty {
            await askOneMember(probe)
            judge(guesses, locator)
        }

        // A session is a write, so it is the last resort.
        if isLeadersCountInDoubt {
            guesses = await guesses.concurrentMap { await $0.identifiedInSession(probe) }
            judge(guesses, locator)
        }
    }

    /// The servers that the operator named.
    var named: [MemberFacts] { servers.prefix(namedCount).map(\.facts) }

    /// The relayed answers of the members that this command has not reached itself.
    var relayed: [MemberFacts] { unreached.compactMap { relay?[$0] } }

    /// The members that neither this command nor the member that it asked can reach.
    var down: [ServerID] { unreached.filter { relay?.down.contains($0) == true } }

    /// The members in `relayed` for which no server answers this command, not even an assumed one.
    var onlyRelayed: [ServerID] {
        relayed.compactMap(\.listedAs).filter { id in
            !servers.contains { $0.facts.listedAs == id && $0.facts.reach == .answers }
        }
    }

    /// All that is known about the members. Relayed answers replace what was tried for that member.
    var facts: [MemberFacts] {
        let relayed = relayed
        return relayed
            + servers.map(\.facts).filter { server in
                !relayed.contains { $0.listedAs == server.listedAs }
            }
    }

    var view: EnsembleView? {
        configuration.map(view(of:))
    }

    func view(of members: EnsembleConfiguration) -> EnsembleView {
        EnsembleView(members, servers: facts, unresponsive: unresponsive, down: down)
    }

    /// Fresh answers of members, passed on by another one. A member that gives none has no entry.
    ///
    /// - Parameter wanted: by default `onlyRelayed`.
    func relayedAnswers(
        of wanted: [ServerID]? = nil, _ probe: ServerProbe, loadSeconds: Int? = nil
    ) async -> [ServerID: MemberFacts] {
        let wanted = wanted ?? onlyRelayed
        let serving = servers.first { $0.facts.mayRelay && $0.facts.now.mode != nil }
        guard !wanted.isEmpty, let source = relay?.endpoint ?? serving?.endpoint,
            let answers = await MemberRelay(asking: source, probe, loadSeconds: loadSeconds)
        else { return [:] }
        return wanted.reduce(into: [:]) { $0[$1] = answers[$1] }
    }

    /// A copy of this survey, with the answer to `wait` of each server that is leaderless or runs Aviary.
    func addingWaitReasons(_ probe: ServerProbe) async -> EnsembleSurvey {
        var survey = self
        survey.servers = await servers.concurrentMap {
            var server = $0
            if server.facts.now.isLeaderless || server.facts.now.version?.isAviary == true {
                await probe.ask(["wait"], server.endpoint, into: &server.facts.now)
            }
            return server
        }
        return survey
    }

    /// A copy of this survey, with the `conf` of the servers that give it only to an administrator, or
    /// have no quorum. It logs in, so do not use this for polling.
    func addingSettings(_ probe: ServerProbe) async -> EnsembleSurvey {
        var administrator = probe
        administrator.bypassesWhitelist = true

        var survey = self
        survey.servers = await servers.concurrentMap { [administrator] in
            var server = $0
            let sample = server.facts.now
            if sample.settings == nil, sample.isLeaderless || sample.version?.isAviary == true {
                await administrator.askLocalFacts(server.endpoint, into: &server.facts.now)
            }
            return server
        }
        return survey
    }

    /// Finds the member list: in `conf`, in a session, or else from a member without a quorum.
    private mutating func locator(_ probe: ServerProbe, members known: EnsembleConfiguration?) async
        -> MemberLocator?
    {
        let serving = servers.filter { $0.facts.now.mode != nil }
        var newest = serving.compactMap { server in
            server.facts.now.memberList.map { (list: $0, source: server.endpoint.host) }
        }.max { $0.list.version < $1.list.version }

        if known == nil {
            for server in serving where newest == nil && server.facts.now.mode != .standalone {
                let host = server.endpoint.host
                newest = await probe.members(at: host).map { ($0, host) }
            }
        }
        if known == nil, serving.isEmpty {
            await askOneMember(probe)
            if let relay, let list = relay[relay.id]?.now.memberList {
                newest = (list, relay.endpoint.host)
                // The named servers must not be taken for further members.
                servers = await servers.concurrentMap {
                    var server = $0
                    if server.facts.mayRelay {
                        await probe.askLocalFacts(server.endpoint, into: &server.facts.now)
                    }
                    return server
                }
            }
        }

        guard let configuration = known ?? newest?.list else { return nil }
        let source = newest?.source ?? (serving.first ?? servers[0]).endpoint.host
        return MemberLocator(
            configuration: configuration, source: source, isEncrypted: probe.isEncrypted)
    }

    /// Sets `relay` from the first server that answers, and prefers those that serve.
    private mutating func askOneMember(_ probe: ServerProbe) async {
        let candidates = servers.indices.filter { servers[$0].facts.mayRelay }
        let serving = candidates.filter { servers[$0].facts.now.mode != nil }

        for index in serving.isEmpty ? candidates : serving {
            guard let found = await MemberRelay(asking: servers[index].endpoint, probe) else {
                continue
            }
            relay = found
            // Without `conf`, or without a quorum, this is the first time that it gives its id.
            if servers[index].facts.now.serverID == nil, servers[index].facts.listedAs == nil {
                servers[index].facts.listedAs = found.id
            }
            return
        }
    }

    private mutating func matchNamedServers(_ locator: MemberLocator) {
        for index in servers.indices {
            let host = servers[index].endpoint.host
            // A follower may serve its leader's list, so a wildcard there does not contradict a server's own id.
            let reported = servers[index].facts.now.serverID
            let candidates = locator.configuration.members.filter {
                reported ?? $0.id == $0.id || !HostText.isWildcard(canonical: $0.addresses[0].host)
            }
            let listed = candidates.first { member in
                [false, true].contains {
                    locator.listedAddress(of: member, isEncrypted: $0)?.isSame(as: host) == true
                }
            }
            if let listed {
                servers[index].facts.listedAs = listed.id
            } else if servers.count(where: { $0.endpoint.host.name == host.name }) == 1 {
                // A loopback address may be a tunnel to any member, so trust the id that the server
                // reports instead of matching by host.
                let isIdentified = servers[index].facts.id != nil
                if isIdentified, HostAddresses.isLoopback(host.name) { continue }
                if let only = locator.onlyMember(on: host, among: candidates) {
                    servers[index].facts.listedAs = only
                }
            }
        }
    }

    /// Adds the members at listed addresses, and returns the servers at guessed ones.
    private mutating func findOthers(_ locator: MemberLocator, _ probe: ServerProbe) async
        -> [GuessedServer]
    {
        let others = locator.configuration.members.filter { !isNamed($0.id) }
        let named = servers
        let attempts = await others.concurrentMap { [patience] member in
            await Self.find(at: locator.endpoints(of: member), among: named, probe, patience)
        }

        var guesses: [GuessedServer] = []
        for (member, server) in zip(others, attempts) {
            guard var server else { continue }
            server.facts.listedAs = member.id
            if server.endpoint.isGuess {
                guesses.append(GuessedServer(server, for: member.id))
            } else if let index = servers.firstIndex(where: { $0.endpoint == server.endpoint }) {
                if servers[index].facts.id == nil { servers[index] = server }
            } else {
                servers.append(server)
            }
        }
        return guesses
    }

    /// The first of a member's endpoints that answers. If none does, one that the operator named stands
    /// for the member, which would otherwise appear twice.
    private static func find(
        at endpoints: [MemberLocator.Endpoint], among named: [Server], _ probe: ServerProbe,
        _ patience: Patience?
    ) async -> Server? {
        var lastTried: Server?
        var lastNamed: Server?
        for endpoint in endpoints {
            if let known = named.first(where: { $0.endpoint.host == endpoint.host }) {
                lastTried = known
                lastNamed = known
            } else {
                lastTried = await probe.identify(endpoint, within: patience)
            }
            if lastTried?.facts.reach == .answers { return lastTried }
        }
        return lastNamed ?? lastTried
    }

    /// Replaces the guessed servers with those that stand, by all that is known now.
    private mutating func judge(_ all: [GuessedServer], _ locator: MemberLocator) {
        let members = locator.configuration
        let certain = servers.filter { !$0.endpoint.isGuess }
        let guesses = all.filter { !isNamed($0.member) }

        // Each verdict needs the leader's count, and the leader may be among the guesses.
        let answering = guesses.map(\.server).filter { $0.facts.reach == .answers }
        adopt(certain + answering.map { $0.with(.assumed) }, of: members)
        let tentative = view(of: members)

        var standing: [Server] = []
        failedGuesses = [:]
        unresponsive = []
        for guess in guesses {
            switch guess.verdict(in: locator, status: tentative[guess.member], named: named) {
            case .proven: standing.append(guess.server)
            case .assumed: standing.append(guess.server.with(.assumed))
            case .wrong(let reason):
                failedGuesses[guess.member] = "\(guess.server.facts.name) \(reason)"
                switch guess.server.facts.reach {
                case .silent, .unreachable: unresponsive.append(guess.member)
                case .answers, .refused, .unreadable, .closed: break
                }
            }
        }
        adopt(certain + standing, of: members)
    }

    private func isNamed(_ id: ServerID) -> Bool {
        named.contains { $0.listedAs == id || $0.now.serverID == id }
    }

    private mutating func adopt(_ found: [Server], of members: EnsembleConfiguration) {
        servers = found
        let reached = found.map(\.facts).filter { $0.reach == .answers && $0.source == .direct }
        unreached = members.members.map(\.id).filter { id in
            !isNamed(id) && !reached.contains { $0.listedAs == id }
        }
    }

    /// Whether the count comes from an assumed leader, or does not confirm an assumed follower.
    private var isLeadersCountInDoubt: Bool {
        view?.hasUnconfirmedVoters == true
            || facts.contains { $0.source == .assumed && $0.now.syncedVotingFollowers != nil }
    }
}

extension EnsembleSurvey.Server {
    fileprivate func with(_ source: MemberFacts.Source) -> Self {
        var server = self
        server.facts.source = source
        return server
    }
}

extension MemberFacts {
    /// Whether this is a member that may know `mbrs`. Other servers log an unknown word as an error.
    /// A server without a quorum does not report its release.
    fileprivate var mayRelay: Bool {
        guard reach == .answers, source == .direct, now.mode != .standalone else { return false }
        return now.version?.isAviary ?? true
    }
}

extension Host {
    func isSame(as other: Host) -> Bool {
        guard port == other.port else { return false }
        if HostText.canonical(name) == HostText.canonical(other.name) { return true }
        let own = Set(HostAddresses.texts(of: name) ?? [])
        return !own.isDisjoint(with: HostAddresses.texts(of: other.name) ?? [])
    }
}
