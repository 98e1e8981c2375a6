import AviaryClient
import AviaryCommandLine
import AviaryCore
import AviaryDoctor
import AviaryWire
import Zab

/// Reads and changes the member list, and retries during the elections that changes cause.
struct EnsembleClient: Sendable {
    let probe: ServerProbe
    private var options: ServerOptions
    private var discovered: String?

    /// A failure of the servers or their settings, as opposed to a refusal of the plan.
    struct Failure: Error, CustomStringConvertible {
        let description: String
    }

    struct Overtaken: Error, CustomStringConvertible {
        var description: String { "someone else has changed the members meanwhile" }
    }

    static let pollInterval = Duration.milliseconds(200)

    init(_ connection: AuthenticatedServers, arguments: [String] = []) throws {
        probe = try ServerProbe(connection, arguments: arguments)
        options = try connection.options()
        // The member list is outside any chroot.
        options.server = probe.hosts.map(\.description).joined(separator: ",")
    }

    /// Lets later sessions fall back to all discovered servers, in case the servers that the
    /// operator named become unavailable.
    mutating func use(_ survey: EnsembleSurvey) {
        discovered = survey.servers.filter { $0.endpoint.isEncrypted == probe.isEncrypted }
            .map(\.facts.name).joined(separator: ",")
    }

    /// The committed members, the change in progress and earlier removals. Fails at once if no server
    /// is reachable.
    func read() async throws -> (
        members: EnsembleConfiguration, journal: EnsembleJournal?, removed: RemovedMembers
    ) {
        try await options.withSession { zk in
            try await Retry.repeating(while: Self.isTransient) {
                (
                    try await Self.committed(zk), try await EnsembleJournal.read(zk),
                    try await RemovedMembers.read(zk)
                )
            }
        }
    }

    func view(of members: EnsembleConfiguration) async -> EnsembleView {
        await EnsembleSurvey(probe, members: members).view(of: members)
    }

    func viewWithWaitReasons(of members: EnsembleConfiguration) async -> EnsembleView {
        await EnsembleSurvey(probe, members: members).addingWaitReasons(probe).view(of: members)
    }

    /// Checks that the servers allow reconfiguration and that this client is authorized.
    func checkPermission(_ members: EnsembleConfiguration, toReconfigure: Bool) async throws {
        try await withSession { zk in
            do throws(ClientError) {
                if toReconfigure { try await Self.tryReconfiguration(to: members, zk) }
                try await Trial.run(on: zk) { $0.setData(ReservedPath.config, []) }
            } catch {
                throw await Self.explained(error, zk)
            }
        }
    }

    /// Commits `next`, unless someone else has changed the members since `previous`.
    ///
    /// - Parameter quorumLimit: shortens the wait for a quorum of `next` to connect to the leader.
    /// - Returns: `next` with its version.
    func change(
        from previous: EnsembleConfiguration, to next: EnsembleConfiguration,
        quorumLimit: Duration = Retry.commandLimit
    ) async throws -> EnsembleConfiguration {
        let deadline = ContinuousClock.now + quorumLimit
        return try await withSession { zk in
            // An earlier attempt may have succeeded without its answer arriving.
            var current = try await Self.committed(zk)
            if current.version == previous.version {
                do {
                    let answer = try await zk.reconfig(
                        members: next.lines, version: previous.version.rawValue)
                    current = try EnsembleConfiguration(received: ByteString(answer.data))
                } catch let error as ClientError
                    where error.refusal == .newConfigNoQuorum && ContinuousClock.now > deadline
                {
                    throw EnsembleRefusal(reason: "\(error)")
                }
            }
            guard current.hasSameVotes(as: next) else { throw Overtaken() }
            return current
        }
    }

    /// Runs `body` in a new session, and again after each transient failure.
    func withSession<Result: Sendable>(
        _ body: (ZooKeeper) async throws -> Result
    ) async throws -> Result {
        try await Retry.repeating(while: Self.isTransient) {
            try await currentOptions().withSession(body)
        }
    }

    /// Prefers the servers that the operator named. The others may reject the superuser's login,
    /// because each `zoo.cfg` configures the superuser separately.
    private func currentOptions() async -> ServerOptions {
        guard let discovered else { return options }
        let modes = await probe.hosts.concurrentMap {
            await probe.status(of: .init(host: $0, isEncrypted: probe.isEncrypted)).now.mode
        }
        var options = options
        if modes.allSatisfy({ $0 == nil }) { options.server = discovered }
        return options
    }

    static func committed(_ zk: ZooKeeper) async throws -> EnsembleConfiguration {
        try await zk.sync()
        guard let members = try await zk.members() else {
            throw EnsembleRefusal(reason: standaloneAdvice)
        }
        return members
    }

    static let standaloneAdvice =
        "this is a standalone server; to grow it, add a server line for itself and "
        + "standaloneEnabled=false to its zoo.cfg, and restart it"

    private static func isTransient(_ error: any Error) -> Bool {
        guard let error = error as? ClientError else {
            return !(error is Failure || error is Overtaken || error is EnsembleRefusal)
        }
        return error.outcome == .unknown
            || [.connectionLost, .sessionExpired, .timedOut].contains(error.code)
            || [.newConfigNoQuorum, .reconfigInProgress, .badVersion].contains(error.refusal)
    }

    private static func tryReconfiguration(to members: EnsembleConfiguration, _ zk: ZooKeeper)
        async throws(ClientError)
    {
        do {
            try await zk.reconfig(members: members.lines, version: Int64(Trial.wrongVersion))
        } catch {
            guard error.refusal == .badVersion else { throw error }
        }
    }

    private static func explained(_ error: ClientError, _ zk: ZooKeeper) async -> any Error {
        switch error.refusal {
        case .reconfigDisabled:
            return Failure(
                description: "reconfiguration is disabled; add reconfigEnabled=true to every "
                    + "zoo.cfg, and restart the members one at a time")
        case .noAuth:
            let own = ((try? await zk.whoAmI()) ?? []).map(\.redactedText)
            return Failure(
                description: "only the administrators may change members, and the server sees "
                    + "\(own.joined(separator: " and ")). Check the login, use a superuser's, or "
                    + "add this one to administrators in every zoo.cfg")
        default: return error
        }
    }
}

extension EnsembleConfiguration {
    fileprivate var lines: [String] { members.map { "server.\($0.id)=\($0.text)" } }
}
