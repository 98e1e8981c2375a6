import ArgumentParser
import AviaryClient
import AviaryCommandLine
import AviaryConfiguration
import AviaryCore
import AviaryDoctor
import AviaryLoad
import AviaryText
import AviaryWire
import Zab

/// Queries Aviary and Apache servers about their state, for `status`, `ensemble` and `doctor`.
struct ServerProbe: Sendable {
    /// The servers that the operator named.
    let hosts: [Host]
    private let client: ClientConfiguration
    let words: WordClient
    /// Whether to ask again with the login when the whitelist lacks a word. `ensemble` does not,
    /// since a member that has another password would soon throttle its polling.
    var bypassesWhitelist = false

    static let sessionLimit = Duration.seconds(3)
    /// The delay before probing again to confirm that there are two leaders. Servers answer at
    /// different moments, so an election between two answers can look like two leaders.
    static let confirmationDelay = Duration.milliseconds(500)

    /// - Parameter arguments: servers given without `--server`, which count as if named there.
    /// - Throws: an exit code if the servers or a file for TLS cannot be used.
    init(_ connection: AuthenticatedServers, arguments: [String] = []) throws {
        var options = try connection.options()
        if !arguments.isEmpty {
            let named = arguments + [options.namedServers].compactMap(\.self)
            options.server = named.joined(separator: ",")
        }
        var client = try options.logins()
        client.requestTimeout = Self.sessionLimit
        self.client = client
        words = try WordClient(client)
        do throws(ClientError) {
            hosts = try ConnectString(options.server).hosts
        } catch {
            throw ToolExit.unusable(error.cause)
        }
    }

    var isEncrypted: Bool { client.tls != nil }
    var hasLogin: Bool { client.hasLogin }

    /// Whether a server is reachable, and its answer to `srvr`, which every server allows.
    func status(of endpoint: MemberLocator.Endpoint) async -> MemberFacts {
        var sample = MemberSample()
        var reach = MemberFacts.Reach.answers
        do throws(ConnectionFailure) {
            let answer = try await fourLetterProbe(endpoint).answer(to: "srvr")
            if answer.isEmpty { throw .closed }
            sample.take(answer, to: "srvr")
            if sample.mode == nil, !sample.isWithoutQuorum { throw .unreadable }
        } catch {
            reach =
                switch error {
                case .silent: .silent
                case .closed: .closed
                case .unreachable, .kerberos, .noTicket: .unreachable(error.description)
                case .unreadable: .unreadable
                case .unknownName, .refused, .insecure: .refused(error.description)
                }
        }
        return MemberFacts("\(endpoint.host)", reach: reach, before: sample, now: sample)
    }

    /// Queries a server's status, id and member list, a leader's count of followers and a
    /// follower's leader. No session is opened, so this also works while writes stall.
    func identify(_ endpoint: MemberLocator.Endpoint) async -> EnsembleSurvey.Server {
        var facts = await status(of: endpoint)
        if let mode = facts.now.mode {
            let needsValues =
                mode == .leader
                || mode.isLearner && facts.now.version?.isAviary == true
            await ask(needsValues ? ["conf", "mntr"] : ["conf"], endpoint, into: &facts.now)
        }
        return EnsembleSurvey.Server(endpoint: endpoint, facts: facts)
    }

    /// Adds the reason why a leaderless server is waiting, or a log cannot be written, from the four letter word `wait`.
    /// Apache's servers log that word as an error, so do not use this for polling.
    func addingWaitReason(to facts: MemberFacts, at endpoint: MemberLocator.Endpoint) async
        -> MemberFacts
    {
        var facts = facts
        if facts.now.isLeaderless || !facts.now.isLogWritable {
            await ask(["wait"], endpoint, into: &facts.now)
        }
        return facts
    }

    /// Asks an Aviary server without a quorum about itself.
    func askLocalFacts(_ endpoint: MemberLocator.Endpoint, into sample: inout MemberSample) async {
        for word in OwnWord.localWords {
            guard let answer = await diagnosis(word, endpoint, triesAnonymously: true),
                !answer.isEmpty
            else { continue }
            sample.take(answer, to: word)
        }
    }

    func ask(
        _ words: [String], _ endpoint: MemberLocator.Endpoint, into sample: inout MemberSample
    ) async {
        for word in words {
            // An empty answer to `hash` is valid: a server that has just started has no digests.
            if let answer = await answer(to: word, endpoint, sample),
                !answer.isEmpty || word == "hash"
            {
                sample.take(answer, to: word)
            } else {
                sample.failedWords.append(word)
            }
        }
    }

    /// Sends a four letter word. If an Aviary server refuses it, retries with the prefix `diag`, which is
    /// for administrators, and for the server's own machine if it has no whitelist.
    private func answer(to word: String, _ endpoint: MemberLocator.Endpoint, _ sample: MemberSample)
        async -> String?
    {
        let answer = await fourLetterProbe(endpoint).ask(word)
        guard let answer, MemberSample.isRefusal(answer), sample.version?.isAviary == true,
            OwnWord.diagnosticWords.contains(word)
        else { return answer }
        let isLocal = endpoint.host.isSocket || HostAddresses.isLoopback(endpoint.host.name)
        let second = await diagnosis(word, endpoint, triesAnonymously: isLocal)
        // Releases without `diag` close the connection. For others, an empty `hash` is an answer.
        let mayBeEmpty = word == "hash" && sample.settings != nil
        return second.flatMap { $0.isEmpty && !mayBeEmpty ? nil : $0 } ?? answer
    }

    private func diagnosis(
        _ word: String, _ endpoint: MemberLocator.Endpoint, triesAnonymously: Bool
    ) async -> String? {
        if bypassesWhitelist, hasLogin || isEncrypted,
            let answer = try? await words(for: endpoint).answer(
                to: .diagnosis, inner: word, at: endpoint.host)
        {
            return answer.text
        }
        guard triesAnonymously else { return nil }
        return await fourLetterProbe(endpoint).ask(OwnWord.diagnosis.rawValue + word)
    }

    /// Credentials that are meant for TLS are not sent in plaintext.
    func words(for endpoint: MemberLocator.Endpoint) -> WordClient {
        endpoint.isEncrypted == isEncrypted ? words : .anonymous
    }

    /// The ACL of `/` without its ids, for an administrator whose session may not read it.
    func rootACL(at endpoint: MemberLocator.Endpoint) async -> [ACL]? {
        guard hasLogin || isEncrypted else { return nil }
        return try? await words(for: endpoint).reply(to: .rootACL, at: endpoint.host)?.rootACL?.map
        {
            ACL(Permissions(rawValue: $0.permissions), ByteString($0.scheme), "")
        }
    }

    /// Nil unless the caller is an administrator.
    func openNodes(at endpoint: MemberLocator.Endpoint) async -> OpenNodes? {
        guard hasLogin || isEncrypted else { return nil }
        let query = ACLQuery(openNodes: true)
        return try? await words(for: endpoint).reply(to: .rootACL, query, at: endpoint.host)?
            .openNodes
    }

    /// Only Aviary's servers know this word.
    func load(of endpoint: MemberLocator.Endpoint, seconds: Int) async -> LoadSummary.Answer {
        do throws(WordFailure) {
            let (answer, note) = try await words(for: endpoint).answer(
                to: .load, LoadQuery(seconds: seconds), at: endpoint.host)
            if let report = LoadReport(json: answer) { return .report(report) }
            if MemberSample.isRefusal(answer) {
                let reason =
                    answer.split(separator: "\n").dropFirst().first
                    ?? "log in as an administrator, or add load to its 4lw.commands.whitelist"
                return .problem("refuses; \(reason.prefix(1000))".adding(loginNote: note))
            }
            if answer.last == "\n" {
                return .problem("answers: \(answer.prefix(200).prefix { $0 != "\n" })")
            }
            return .problem(
                "does not report its load: it runs Apache ZooKeeper, needs TLS, or has reached maxClientCnxns"
            )
        } catch {
            return .problem(error.description)
        }
    }

    /// Reads the member list in a session, for a server that does not allow `conf`.
    func members(at host: Host) async -> EnsembleConfiguration? {
        try? await withSession(at: host) { try await $0.members() }
    }

    func withSession<Result: Sendable>(
        at host: Host, _ body: (ZooKeeper) async throws -> Result
    ) async throws -> Result {
        try await ZooKeeper.withSession("\(host)", configuration: client) { zk in
            try await zk.connect(within: Self.sessionLimit)
            return try await body(zk)
        }
    }

    private func fourLetterProbe(_ endpoint: MemberLocator.Endpoint) -> FourLetterProbe {
        FourLetterProbe(
            host: endpoint.host.name, port: endpoint.host.port,
            over: endpoint.isEncrypted ? words.transport : .tcp)
    }
}

extension ZooKeeper {
    /// The ensemble's members; nil if the server is standalone.
    func members() async throws -> EnsembleConfiguration? {
        let text = try await getConfig().data
        return text.isEmpty ? nil : try EnsembleConfiguration(received: ByteString(text))
    }
}

extension Array where Element: Sendable {
    /// Transforms all elements at the same time, and keeps their order.
    func concurrentMap<Result: Sendable>(
        _ transform: @escaping @Sendable (Element) async -> Result
    ) async -> [Result] {
        await withTaskGroup(of: (Int, Result).self) { group in
            for (index, element) in enumerated() {
                group.addTask { (index, await transform(element)) }
            }
            return await group.reduce(into: []) { $0.append($1) }.sorted { $0.0 < $1.0 }.map(\.1)
        }
    }
}
