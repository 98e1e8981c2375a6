import AviaryClient
import AviaryCommandLine
import AviaryConfiguration
import AviaryCore
import AviaryDigests
import AviarySystem
import AviaryTLS
import AviaryWire
import NIOCore
import NIOPosix

/// How a server treats its clients: who is admitted, its limits, ports and four letter words. Finding
/// out opens sessions, but changes no node.
struct ServerProfile {
    static let unknown = "unknown"
    static let anonymous = "login.anonymous"
    static let refused = "refused"
    /// When a top-level node was last created or deleted. Sessions on an empty tree do not advance it.
    static let rootZxid = "server.root-pzxid"
    /// The session timeout that the probes ask for.
    static let sessionMilliseconds = 3_600_000
    /// The words that change nothing, and are cheap on any tree.
    private static let words = [
        "conf", "cons", "dirs", "envi", "gtmk", "hash", "isro", "mntr", "ruok", "stat", "wchs",
    ]
    private static let maximumUsers = 20
    private static let timeout = Duration.seconds(10)

    private(set) var values: [String: String] = [:]
    /// Whether `srvr` says so.
    private(set) var isAviary = false

    /// From before the probes, whose sessions advance the zxid.
    private(set) var facts: ServerFacts
    private(set) var finalFacts: ServerFacts?

    var text: String { MigrationPlan.text(of: values) }

    /// Nil if the server is not serving.
    ///
    /// - Parameter options: the operator's login, which may be none.
    init?(of configuration: ServerConfiguration, as options: ServerOptions) async throws {
        let own = try options.logins()
        // A certificate is rarely for localhost, so the operator may name the host.
        let named = try options.namedServers.map { try ConnectString($0).hosts[0] }
        guard
            let host = named ?? (own.tls == nil ? nil : configuration.secureHost)
                ?? configuration.plainHost
        else { return nil }
        let probe = FourLetterProbe(
            host: host.name, port: host.port, over: try own.tls.map { try .tls($0) } ?? .tcp)
        guard let status = await probe.ask("srvr"), let first = ServerFacts(status: status) else {
            return nil
        }
        facts = first
        facts.sockets = ListeningSocket.ofProcess(at: host.name, port: host.port)
        isAviary = status.lowercased().contains("aviary")
        await askWords(probe)
        try await tryPorts(of: configuration)
        var anonymous = ClientConfiguration()
        if configuration.plainHost == nil { anonymous.tls = own.tls }
        let open = configuration.plainHost ?? host
        if anonymous.tls?.identity == nil {
            await visit(open, anonymous, as: Self.anonymous)
        }
        if own.hasLogin || own.tls != nil {
            await visit(host, own, as: "login.operator")
        }
        let users = Self.users(of: configuration.security)
        // The wrong password comes last, because it slows down the next logins.
        let wrong = users.prefix(1).map {
            ("wrong-password", SASLCredential(user: $0.user, password: $0.password + "?"))
        }
        for (name, login) in users.map({
            ("sasl." + $0.user.filter { $0.isLetter || $0.isNumber || "-_.@".contains($0) }, $0)
        }) + wrong {
            anonymous.sasl = login
            await visit(open, anonymous, as: "login.\(name)")
        }
        guard var last = await probe.ask("srvr").flatMap(ServerFacts.init(status:)) else {
            throw UsageError(
                "the server at \(host) has stopped answering; look at its log before you continue")
        }
        last.sockets = facts.sockets
        finalFacts = last
        values.merge(last.values) { $1 }
    }

    private mutating func askWords(_ probe: FourLetterProbe) async {
        for word in Self.words where word != "hash" || !facts.release.isBefore([3, 6]) {
            let answer = await probe.ask(word)
            values["word.\(word)"] =
                answer.map { $0.contains("not in the whitelist") ? Self.refused : "answered" }
                ?? Self.unknown
            guard word == "conf", let answer else { continue }
            for match in answer.matches(
                of: /(minSessionTimeout|tickTime|initLimit|syncLimit)=(\d+)/)
            {
                values["limit.\(match.1)"] = String(match.2)
            }
        }
    }

    private mutating func tryPorts(of configuration: ServerConfiguration) async throws {
        let admin = configuration.admin
        let hosts = [
            configuration.plainHost, configuration.secureHost,
            admin.isEnabled
                ? ServerConfiguration.localHost(
                    admin.address, admin.port ?? AdminConfiguration.defaultPort) : nil,
            admin.servesMetricsApart
                ? ServerConfiguration.localHost(admin.metricsHost, admin.metricsPort) : nil,
        ]
        for host in hosts.compactMap(\.self) {
            let channel = try? await Transport.tcp.connect(
                host, MultiThreadedEventLoopGroup.singleton.next(), TimeAmount(Self.timeout)
            ).get()
            channel?.close(promise: nil)
            values["port.\(host.port)"] = channel == nil ? "closed" : "open"
        }
        guard let host = configuration.secureHost else { return }
        let meeting = try await PortProbe(host: host, client: TLSSettings()).send("srvr")
        values["login.tls-without-certificate"] =
            meeting.isServed
            ? "admitted" : meeting.look.certificates.isEmpty ? Self.unknown : Self.refused
    }

    /// Records whether a client is admitted. The first that is also asks for the longest session.
    private mutating func visit(
        _ host: Host, _ client: ClientConfiguration, as name: String
    ) async {
        var client = client
        client.sessionTimeout = .milliseconds(Self.sessionMilliseconds)
        (client.requestTimeout, client.firstConnectionTimeout) = (Self.timeout, Self.timeout)
        let triesLimits = values["limit.maxSessionTimeout"] == nil
        do {
            let found = try await ZooKeeper.withSession("\(host)", configuration: client) { zk in
                var found = [name: try await Self.rights(zk)]
                found[Self.rootZxid] = await Self.readRootZxid(zk)
                guard triesLimits else { return found }
                found["limit.maxSessionTimeout"] = "\(Int(zk.negotiatedTimeout / .milliseconds(1)))"
                return found
            }
            // Another login may have been allowed to read the root.
            values.merge(found) { $1 == Self.refused ? $0 : $1 }
        } catch {
            // Any other error says nothing about the login, and must not match a refusal.
            switch (error as? ClientError)?.code {
            case .authenticationFailed, .refused(.authFailed), .refused(.sessionClosedRequireAuth):
                values[name] = Self.refused
            default: values[name] = Self.unknown
            }
        }
    }

    private static func readRootZxid(_ zk: ZooKeeper) async -> String? {
        do {
            return try await zk.exists("/").map {
                "0x" + String(max(0, $0.pzxid.rawValue), radix: 16)
            }
        } catch {
            return error.refusal == .noAuth ? refused : nil
        }
    }

    private static func rights(_ zk: ZooKeeper) async throws(ClientError) -> String {
        do {
            try await Trial.run(on: zk) { $0.setData("/zookeeper/config", []) }
            return "admitted, may write /zookeeper/config"
        } catch {
            if error.refusal == .noAuth { return "admitted, subject to ACLs" }
            if error.refusal != .noNode, error.refusal != .badArguments { throw error }
            return "admitted"
        }
    }

    private static func users(of security: SecurityConfiguration) -> [SASLCredential] {
        guard let file = security.jaasFile, let text = try? readTextFile(file),
            let modules = try? LoginModule.all(in: security.jaasSection, jaas: text, file: file)
        else { return [] }
        return modules.flatMap(\.options).filter { $0.name.hasPrefix("user_") }.prefix(maximumUsers)
            .compactMap { name, value in
                let password = try? LoginModule.expand(
                    value, security.javaProperties.exposed, section: security.jaasSection,
                    file: file)
                return password.map {
                    SASLCredential(user: String(name.trimmingPrefix("user_")), password: $0)
                }
            }
    }
}
