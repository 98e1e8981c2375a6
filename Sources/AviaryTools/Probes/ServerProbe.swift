import ArgumentParser
import AviaryClient
import AviaryCommandLine
import AviaryDoctor
import AviaryLoad
import AviaryWire
import Zab

/// Queries Aviary and Apache servers about their state, for `status`, `ensemble` and `doctor`.
struct ServerProbe: Sendable {
    /// The servers that the operator named.
    let hosts: [Host]
    private let client: ClientConfiguration
    private let transport: Transport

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
        var client = ClientConfiguration()
        client.tls = try options.encryption.tls()
        client.use(try options.sasl.login())
        client.credentials = options.credentials
        client.requestTimeout = Self.sessionLimit
        self.client = client
        do throws(ClientError) {
            hosts = try ConnectString(options.server).hosts
            var transport = Transport.tcp
            if let tls = client.tls { transport = try .tls(tls) }
            self.transport = transport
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
                mode == "leader" || mode == "follower" && facts.now.version?.isAviary == true
            await ask(needsValues ? ["conf", "mntr"] : ["conf"], endpoint, into: &facts.now)
        }
        return EnsembleSurvey.Server(endpoint: endpoint, facts: facts)
    }

    /// Adds the reason why a leaderless server is waiting, from the four letter word `wait`.
    /// Apache's servers log that word as an error, so do not use this for polling.
    func addingWaitReason(to facts: MemberFacts, at endpoint: MemberLocator.Endpoint) async
        -> MemberFacts
    {
        var facts = facts
        if facts.now.isLeaderless { await ask(["wait"], endpoint, into: &facts.now) }
        return facts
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

    /// Sends a four letter word. If a local Aviary server refuses it, retries with the prefix
    /// `diag`, which a server without a configured whitelist accepts from its own machine.
    private func answer(to word: String, _ endpoint: MemberLocator.Endpoint, _ sample: MemberSample)
        async -> String?
    {
        let answer = await fourLetterProbe(endpoint).ask(word)
        let isLocal = endpoint.host.isSocket || HostAddresses.isLoopback(endpoint.host.name)
        guard let answer, MemberSample.isRefusal(answer), isLocal, sample.version?.isAviary == true
        else { return answer }
        // Earlier releases do not know `diag` and close the connection; keep the original refusal
        // then.
        return await fourLetterProbe(endpoint).ask("diag" + word).flatMap { $0.isEmpty ? nil : $0 }
            ?? answer
    }

    /// Only Aviary's servers know this word.
    func load(of endpoint: MemberLocator.Endpoint, seconds: Int) async -> LoadSummary.Answer {
        // Credentials that are meant for TLS are not sent in plaintext.
        let login = endpoint.isEncrypted == isEncrypted ? client.credentials.first : nil
        let query = LoadQuery(seconds: seconds, auth: login?.wordArgument)
        do throws(ConnectionFailure) {
            let answer = try await fourLetterProbe(endpoint).answer(
                to: "\(LoadQuery.word) \(jsonLine(query))\n")
            if let report = LoadReport(json: answer) { return .report(report) }
            if MemberSample.isRefusal(answer) {
                return .problem(
                    "refuses; pass an administrator's --cert or correct --auth, or add load to its 4lw.commands.whitelist"
                )
            }
            if answer.last == "\n" {
                return .problem("answers: \(answer.prefix(200).prefix { $0 != "\n" })")
            }
            return .problem(
                "does not report its load: it runs an earlier release, needs TLS, or has reached maxClientCnxns"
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
            over: endpoint.isEncrypted ? transport : .tcp)
    }
}

extension AuthCredential {
    /// The login as the words `load` and `feed` take it, as in `digest:super:secret`.
    var wordArgument: String { "\(scheme):\(String(decoding: credential, as: UTF8.self))" }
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
