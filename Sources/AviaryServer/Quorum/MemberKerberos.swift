import AviaryConfiguration
import AviaryCore
import AviaryKerberos
import AviaryWire
import Logging
import NIOCore
import NIOPosix

/// Kerberos between members: verifies the principals of incoming connections, and keeps tickets for
/// outgoing connections. Confined to the links' event loop.
///
/// Source: SaslQuorumServerCallbackHandler and SecurityUtils.getServerPrincipal, ZooKeeper 3.9.5.
final class MemberKerberos {
    /// The settings and keys that are read at startup.
    struct Settings: Sendable {
        /// Verifies callers' tokens; nil if callers cannot use Kerberos.
        let acceptor: KerberosAcceptor?
        /// The tickets for outgoing connections; nil if those do not use Kerberos.
        let tickets: KerberosTickets?
        /// Those of this server's two principals. Other members call with theirs.
        fileprivate let ownServices: [Service]
        fileprivate let keys: KerberosKeys

        /// Loads the library and reads the keytabs. Nil if neither section has Kerberos.
        init?(_ configuration: ServerConfiguration) throws(ConfigurationError) {
            let sasl = configuration.encryption.memberSASL
            let server = try KerberosService(section: sasl.serverSection, configuration)
            let learner =
                sasl.learnerRequires
                ? try KerberosService(section: sasl.learnerSection, configuration) : nil
            if server == nil, learner == nil { return nil }
            let own = try server?.acceptor()
            acceptor = own?.acceptor
            tickets = (try learner?.ticketSource()).map(KerberosTickets.shared)

            // While Kerberos is being switched on, the others log in before this server does. Until
            // then its section is not in use, so a mistake in it must not stop the server.
            let caller =
                learner ?? (try? KerberosService(section: sasl.learnerSection, configuration))
            ownServices = [own?.principal, caller?.login.principal].compactMap { text in
                text.flatMap(KerberosPrincipal.init).map {
                    Service(name: $0.name, realm: $0.realm ?? server?.defaultRealm)
                }
            }
            keys = configuration.security.kerberos
        }
    }

    /// A principal without its host.
    fileprivate struct Service: Equatable, Sendable {
        let name: String
        let realm: String?
    }

    let settings: Settings
    var members: [ServerID: PeerAddress] {
        didSet { maintain() }
    }
    private let own: ServerID
    /// Whether a host that has no `server.N` line is about to be added to the ensemble.
    private let isExpected: (String) -> Bool
    private let loop: any EventLoop
    private let logger: Logger
    private var timer: Scheduled<Void>?
    /// Canonical host names, keyed by the hosts in the server lines, if
    /// `kerberos.canonicalizeHostNames` is set.
    private var canonicalNames: [String: String] = [:]
    private var resolving: Set<String> = []
    /// Failures to fetch a ticket, by service. Each is logged once.
    private var fetchFailures: [String: KerberosError] = [:]
    private var foreignNotices = NoticePace(perMinute: 1)

    private static let maintenanceInterval = TimeAmount.seconds(1)

    init(
        _ settings: Settings, own: ServerID, members: [ServerID: PeerAddress],
        isExpected: @escaping (String) -> Bool, on loop: any EventLoop, logger: Logger
    ) {
        self.isExpected = isExpected
        self.settings = settings
        self.own = own
        self.members = members
        self.loop = loop
        self.logger = logger
        maintain()
    }

    func stop() { timer?.cancel() }

    // MARK: Outgoing connections

    /// Begins the exchange for an outgoing connection. Returns nil if this server does not log in
    /// with Kerberos.
    ///
    /// - Parameter host: the host at which the server was reached; used if the server has no
    ///   `server.N` line.
    func call(_ server: ServerID, at host: String) -> CallingKerberosMember? {
        settings.tickets.map { tickets in
            let service = service(at: members[server]?.principalHost ?? host)
            return CallingKerberosMember(KerberosInitiator(to: service, with: tickets), on: loop)
        }
    }

    /// The service principal of the member at this host. Deviation: Apache does not replace `_HOST`
    /// if the principal includes a realm.
    private func service(at host: String) -> String {
        settings.keys.memberPrincipal.replacing(
            "_HOST", with: (canonicalNames[host] ?? host).lowercased())
    }

    /// Keeps a ticket for every other member, so that an election does not wait for the KDC.
    private func maintain() {
        timer?.cancel()
        timer = loop.assumeIsolated().scheduleTask(in: Self.maintenanceInterval) { [weak self] in
            self?.maintain()
        }
        if settings.keys.canonicalizesHostNames { resolveHosts() }
        guard let tickets = settings.tickets else { return }
        let hosts = members.values.filter { $0.id != own }.compactMap(\.principalHost)
            .filter { !settings.keys.canonicalizesHostNames || canonicalNames[$0] != nil }
        var failures: [String: KerberosError] = [:]
        for service in Set(hosts.map(service(at:))) {
            guard let error = tickets.prefetch(service) else { continue }
            failures[service] = error
            if fetchFailures[service] == error { continue }
            logger.warning(
                "cannot fetch a Kerberos ticket; without a valid one this server cannot connect to that member",
                metadata: ["service": "\(service)", "error": "\(error.description.asLogText)"])
        }
        fetchFailures = failures
    }

    private func resolveHosts() {
        for host in members.values.flatMap(\.hosts) where canonicalNames[host] == nil {
            guard resolving.insert(host).inserted else { continue }
            NIOThreadPool.singleton.runIfActive(eventLoop: loop) {
                KerberosService.canonicalName(of: host)
            }.assumeIsolated().whenSuccess { [weak self] name in
                self?.resolving.remove(host)
                self?.canonicalNames[host] = name
            }
        }
    }

    // MARK: Incoming connections

    /// Begins the exchange for an incoming connection. Returns nil if callers cannot use Kerberos.
    ///
    /// - Returns: a function that takes one caller's tokens in turn, and fails with a `MemberRefusal`.
    func acceptance(onRefusal: @escaping () -> Void) -> (
        ([UInt8]) -> EventLoopFuture<MemberExchangeStep>
    )? {
        guard let exchange = settings.acceptor?.begin(on: .members) else { return nil }
        return { [self] token in
            let promise = loop.makePromise(
                of: Result<KerberosAcceptor.Exchange.Step, KerberosError>.self)
            exchange.step(token) { promise.succeed($0) }
            let step = promise.futureResult.assumeIsolated().flatMapThrowing(answer)
            step.whenFailure { _ in onRefusal() }
            return step.nonisolated()
        }
    }

    private func answer(
        to result: Result<KerberosAcceptor.Exchange.Step, KerberosError>
    ) throws -> MemberExchangeStep {
        let reason: String
        switch result {
        case .success(.challenge(let token)):
            return MemberExchangeStep(answer: AuthenticationPacket(.inProgress, token))
        case .success(.authenticated(let principal, let authorizationID)):
            guard let refusal = refusal(of: principal, actingAs: authorizationID) else {
                return MemberExchangeStep(answer: AuthenticationPacket(.succeeded), isOver: true)
            }
            reason = "its principal \(principal.asLogText) \(refusal)"
        case .failure(let error):
            reason = "its Kerberos login failed: \(error.description.asLogText)"
        }
        throw MemberRefusal(reason, answer: AuthenticationPacket(.failed))
    }

    /// Why a principal may not log in as a member; nil if it may. Deviation: Apache builds its list
    /// of allowed hosts only once, and so refuses a host that `reconfig` adds later.
    private func refusal(of text: String, actingAs wanted: [UInt8]) -> String? {
        guard wanted.isEmpty || text.utf8.elementsEqual(wanted) else {
            return "asks to act as another"
        }
        // An escaped slash does not separate components, so reject principals with a backslash.
        guard !text.utf8.contains(UInt8(ascii: "\\")), let principal = KerberosPrincipal(text),
            let host = principal.host
        else { return "has no host; give its JAAS section QuorumLearner a principal service/host" }
        let isSameService = settings.ownServices.contains(
            Service(name: principal.name, realm: principal.realm))
        let isListed = members.values.flatMap(\.hosts).contains { listed in
            let name = canonicalNames[listed] ?? listed
            return host == name || host == name.lowercased()
        }
        guard isListed || isSameService && (settings.keys.allowsUnlistedHosts || isExpected(host))
        else {
            return "is for a host that is in no server.N line"
                + (isSameService ? "; if it is a new member, run aviary ensemble add for it" : "")
        }
        if isSameService { return nil }
        if settings.keys.requiresSameService {
            return "has another service or realm than this server's QuorumServer and "
                + "QuorumLearner principals; give all members the same service and realm"
        }
        logger.log(
            level: foreignNotices.level(),
            "admitted a member whose principal has another service or realm, since quorum.auth.kerberos.requireSameService=false",
            metadata: ["principal": "\(text.asLogText)"])
        return nil
    }
}

extension PeerAddress {
    /// The host that `_HOST` stands for; nil if the line has only a wildcard.
    fileprivate var principalHost: String? { quorum.first { !$0.isWildcard }?.host }
}
