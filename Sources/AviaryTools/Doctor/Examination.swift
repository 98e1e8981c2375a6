import AviaryClient
import AviaryCommandLine
import AviaryCore
import AviaryDoctor
import AviaryLoad
import AviarySystem
import AviaryTLS
import AviaryWire
import NIOHTTP1
import Zab

/// Collects the data for `aviary doctor`: two samples of every member that can be found.
struct Examination: Sendable {
    let probe: ServerProbe
    let pause: Duration

    private struct Visit: Sendable {
        var facts: MemberFacts
        /// How long it took to open a session; nil if none was opened.
        var sessionMilliseconds: Int64?
        var didSessionTimeOut = false
        var rootACL: [ACL]?
        var journal: EnsembleJournal?
    }

    func facts() async -> EnsembleFacts {
        let survey = await EnsembleSurvey(probe)
        async let relayedBefore = survey.relayedAnswers(probe)
        let before = await survey.servers.concurrentMap { await visit($0.endpoint) }
        let firstRelay = await relayedBefore

        let start = ContinuousClock.now
        try? await Task.sleep(for: pause)
        async let relayedNow = survey.relayedAnswers(probe, loadSeconds: LoadQuery.defaultSeconds)
        let now = await survey.servers.concurrentMap { await visitWithOtherPorts($0.endpoint) }
        let elapsed = (ContinuousClock.now - start) / .seconds(1)
        let secondRelay = await relayedNow

        let members = survey.servers.indices.map { index in
            var member = now[index].facts
            member.before = before[index].facts.now
            member.listedAs = survey.servers[index].facts.listedAs
            member.source = survey.servers[index].facts.source
            member.clockOffset = member.clockOffset ?? before[index].facts.clockOffset
            return member
        }
        let relayIndex = survey.servers.firstIndex { $0.endpoint == survey.relay?.endpoint }
        let relayClockOffset = relayIndex.flatMap { members[$0].clockOffset }
        let relayed = survey.onlyRelayed.compactMap { id -> MemberFacts? in
            // A named server without a quorum may have given its id only now.
            let isExamined = members.contains { $0.listedAs == nil && $0.id == id }
            guard !isExamined, var member = secondRelay[id] else { return nil }
            member.before = firstRelay[id]?.now ?? member.now
            member.clockOffset = member.clockOffset.flatMap { own in
                relayClockOffset.map { $0 + own }
            }
            return member
        }

        let visits = before + now
        var facts = EnsembleFacts(members: members + relayed, seconds: elapsed)
        facts.down = survey.down
        facts.configuration = survey.configuration
        facts.failedGuesses = survey.failedGuesses
        facts.unresponsive = survey.unresponsive
        if let journal = now.lazy.compactMap(\.journal).first, let current = survey.configuration,
            journal.progress(at: current) != nil
        {
            facts.unfinishedChange = journal.command
        }
        facts.rootACL = visits.lazy.compactMap(\.rootACL).first
        facts.openNodes = await openNodes(at: survey.servers.map(\.endpoint), members)
        facts.isAuthenticated = probe.isEncrypted || probe.hasLogin
        // Use the fastest session: the first may have waited for a server that was still warming
        // up.
        facts.sessionMilliseconds = visits.compactMap(\.sessionMilliseconds).min()
        facts.doSessionsTimeOut =
            facts.sessionMilliseconds == nil && now.contains(where: \.didSessionTimeOut)
        facts.wrongNames = HostAddresses.wrong(in: survey.configuration)
        return facts
    }

    /// The search covers the whole tree, so only one member is asked, and after both samples.
    private func openNodes(at endpoints: [MemberLocator.Endpoint], _ members: [MemberFacts]) async
        -> OpenNodes?
    {
        let inheriting = zip(endpoints, members).first { endpoint, member in
            endpoint.isEncrypted == probe.isEncrypted && member.now.mode != nil
                && !member.now.inheritedPaths.isEmpty
        }
        guard let (endpoint, _) = inheriting else { return nil }
        return await probe.openNodes(at: endpoint)
    }

    private func visit(_ endpoint: MemberLocator.Endpoint) async -> Visit {
        let status = await probe.status(of: endpoint)
        var visit = Visit(facts: await probe.addingWaitReason(to: status, at: endpoint))
        // Only Aviary's servers answer `wait`.
        if visit.facts.now.isWithoutQuorum, !visit.facts.now.failedWords.contains("wait") {
            await probe.askLocalFacts(endpoint, into: &visit.facts.now)
        }
        guard visit.facts.now.mode != nil else { return visit }
        // Open no session if that would send credentials meant for TLS in plaintext, or if the
        // server's log is stalled, since it then cannot create sessions.
        if endpoint.isEncrypted == probe.isEncrypted, visit.facts.now.isLogWritable {
            do {
                return try await visitInSession(endpoint, visit)
            } catch {
                visit.didSessionTimeOut = (error as? ClientError)?.code == .timedOut
            }
        }
        await probe.ask(MemberSample.words, endpoint, into: &visit.facts.now)
        return visit
    }

    private func visitInSession(
        _ endpoint: MemberLocator.Endpoint, _ visit: Visit
    ) async throws -> Visit {
        let from = Clock.wallMilliseconds
        return try await probe.withSession(at: endpoint.host) { zk in
            let to = Clock.wallMilliseconds
            var visit = visit
            // This sends srvr again: only after a session was created is the server's zxid known to
            // be in the current epoch.
            await probe.ask(MemberSample.words, endpoint, into: &visit.facts.now)
            visit.sessionMilliseconds = to - from
            visit.facts.clockOffset = visit.facts.now.clockOffset(of: zk.sessionID, since: from, to)
            visit.rootACL = try? await zk.getACL("/").acl
            visit.journal = try? await EnsembleJournal.read(zk)
            return visit
        }
    }

    // MARK: Other ports

    private func visitWithOtherPorts(_ endpoint: MemberLocator.Endpoint) async -> Visit {
        var visit = await visit(endpoint)
        let (host, sample) = (endpoint.host, visit.facts.now)
        if sample.diskProblem != nil { await probe.ask(["wait"], endpoint, into: &visit.facts.now) }
        if sample.mode != nil, sample.values?["slow_requests_total"] != nil,
            case .report(let report) = await probe.load(
                of: endpoint, seconds: LoadQuery.defaultSeconds)
        {
            visit.facts.now.load = report
        }
        if visit.rootACL == nil, sample.version?.isAviary == true {
            visit.rootACL = await probe.rootACL(at: endpoint)
        }
        if sample.version?.isAviary == false { visit.facts.isAdminOpen = await isAdminOpen(host) }
        // Skip the TLS probe if the server reports the expiry itself, as Aviary does. Aviary would
        // count a handshake without a client certificate as a failed login.
        if sample.values?["tls_certificate_days_left"] != nil { return visit }
        if let port = endpoint.isEncrypted ? host.port : sample.setting("secureClientPort"),
            port > 0,
            visit.facts.reach == .answers, !host.isSocket
        {
            let secure = PortProbe(
                host: Host(name: host.name, port: port), client: TLSSettings())
            visit.facts.certificateDaysLeft = await secure.certificateDaysLeft()
        }
        return visit
    }

    /// Whether Apache's admin server answers other machines.
    private func isAdminOpen(_ host: Host) async -> Bool {
        if host.isSocket || HostAddresses.isLoopback(host.name) { return false }
        let adminProbe = FourLetterProbe(host: host.name, port: 8080)
        let response = try? await adminProbe.response(to: .GET, "/commands/ruok")
        return response?.body.contains("\"command\"") ?? false
    }
}

extension MemberSample {
    /// How far the server's clock is ahead of this machine's, in milliseconds. It is estimated from
    /// the server's timestamp for a connection that was opened between the local times `from` and
    /// `to`; nil if the server does not list the connection.
    fileprivate func clockOffset(
        of session: SessionID, since from: Int64, _ to: Int64
    ) -> Int64? {
        guard let at = connections?.first(where: { $0.session == "\(session)" })?.establishedAt
        else { return nil }
        return at < from ? at - from : at > to ? at - to : 0
    }
}
