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

    /// - Parameter known: the members to look for; by default the servers are asked for them.
    init(_ probe: ServerProbe, members known: EnsembleConfiguration? = nil) async {
        servers = await probe.hosts.concurrentMap { host in
            await probe.identify(.init(host: host, isEncrypted: probe.isEncrypted))
        }
        let serving = servers.filter { $0.facts.now.mode != nil }
        var newest = serving.compactMap { server in
            server.facts.now.memberList.map { (list: $0, source: server.endpoint.host) }
        }.max { $0.list.version < $1.list.version }
        if known == nil, newest == nil {
            for server in serving where newest == nil && server.facts.now.mode != .standalone {
                let host = server.endpoint.host
                newest = await probe.members(at: host).map { ($0, host) }
            }
        }
        configuration = known ?? newest?.list
        guard let configuration else { return }
        let source = newest?.source ?? (serving.first ?? servers[0]).endpoint.host
        let locator = MemberLocator(
            configuration: configuration, source: source, isEncrypted: probe.isEncrypted)
        matchNamedServers(locator)
        await findOthers(locator, probe)
        dropUncountedFollowers()
    }

    var view: EnsembleView? {
        configuration.map(view(of:))
    }

    func view(of members: EnsembleConfiguration) -> EnsembleView {
        EnsembleView(members, servers: servers.map(\.facts), unresponsive: unresponsive)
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
                servers[index].facts.listedAs = locator.onlyMember(on: host, among: candidates)
            }
        }
    }

    private mutating func findOthers(_ locator: MemberLocator, _ probe: ServerProbe) async {
        let seen = servers.flatMap { [$0.facts.listedAs, $0.facts.now.serverID] }
        let others = locator.configuration.members.filter { !seen.contains($0.id) }
        let named = servers
        let attempts = await others.concurrentMap { member in
            var last: Server?
            for endpoint in locator.endpoints(of: member) where last?.facts.reach != .answers {
                last = named.first { $0.endpoint.host == endpoint.host }
                if last == nil { last = await probe.identify(endpoint) }
            }
            return last
        }
        let found = zip(others, attempts).compactMap { member, server in
            server.map { (id: member.id, server: $0) }
        }
        // The leader's count can only account for a member once the other followers are known.
        let isStandalone = { (server: Server) in server.facts.now.mode == .standalone }
        let standaloneLast =
            found.filter { !isStandalone($0.server) } + found.filter { isStandalone($0.server) }
        for (id, server) in standaloneLast {
            if server.endpoint.isGuess,
                let problem = problem(ofGuess: server, for: id, locator, named)
            {
                failedGuesses[id] = "\(server.facts.name) \(problem)"
                switch server.facts.reach {
                case .silent, .unreachable: unresponsive.append(id)
                case .answers, .refused, .unreadable, .closed: break
                }
            } else {
                add(server, listedAs: id)
            }
        }
    }

    private mutating func add(_ server: Server, listedAs id: ServerID) {
        var server = server
        server.facts.listedAs = id
        if let index = servers.firstIndex(where: { $0.endpoint == server.endpoint }) {
            if servers[index].facts.id == nil { servers[index] = server }
        } else {
            servers.append(server)
        }
    }

    /// If more servers follow than the leader counts, any that was found by a guess may follow another leader.
    private mutating func dropUncountedFollowers() {
        guard view?.hasUncountedFollowers == true else { return }
        let isDoubtful = { (server: Server) in
            server.endpoint.isGuess && server.facts.now.mode == .follower
        }
        for server in servers.filter(isDoubtful) {
            guard let id = server.facts.listedAs else { continue }
            failedGuesses[id] =
                "\(server.facts.name) may belong to another ensemble, since the leader counts fewer followers"
        }
        servers.removeAll(where: isDoubtful)
    }

    /// Why a guessed address has not led to the member; nil if it has, or if nothing disproves it.
    private func problem(
        ofGuess guess: Server, for member: ServerID, _ locator: MemberLocator, _ named: [Server]
    ) -> String? {
        if let problem = guess.facts.reach.problem { return problem }
        let sample = guess.facts.now
        if sample.mode == .standalone {
            // Unless the leader has the member in sync, this may be the member without its `server.N` lines.
            let isElsewhere = view(of: locator.configuration)[member].state == .inSync
            return isElsewhere ? "is an unrelated standalone server" : nil
        }
        // Host names may differ between the lists, but two ensembles cannot share a host's quorum port.
        let quorumPort = { (list: EnsembleConfiguration) in
            list.member(member)?.addresses[0].quorumPort
        }
        if let list = sample.memberList, quorumPort(list) != quorumPort(locator.configuration) {
            let theirs = MemberLocator(
                configuration: list, source: guess.endpoint.host, isEncrypted: locator.isEncrypted)
            if !locator.sharesMember(with: theirs) { return "belongs to another ensemble" }
        }
        // If members share a machine, a named server may also answer at their addresses. An ensemble has
        // one place for each id, so a server with its id and its mode is taken for that server.
        guard let id = sample.serverID,
            named.contains(where: { $0.facts.id == id && $0.facts.now.mode == sample.mode })
        else { return nil }
        return "answers as server \(id)"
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
