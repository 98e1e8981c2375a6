import AviaryConfiguration
import AviaryCore
import AviaryStorage
import AviaryWire
import Logging
import NIOCore
import Zab

/// This server's sockets to the other members: the election port and the quorum port. It executes
/// the state machine's effects and reports the resulting events, and makes no protocol decisions.
///
/// Confined to one event loop: create it and call every method on that loop.
final class PeerLinks {
    enum Event: Sendable {
        case quorum(QuorumPeer.Event)
        /// The tree received after a SNAP packet on this link to the leader, and the zxid of that
        /// packet.
        case tree(TreeBox, Zxid, LinkID)
    }

    /// Takes one step in reading the log for a learner. The completion is called once, on any
    /// thread.
    typealias LogReading = (
        _ range: ClosedRange<Zxid>, _ cursor: CatchUpCursor,
        _ answer: @escaping @Sendable (LogHistory.Step) -> Void
    ) -> Void

    private let own: ServerID
    private let settings: PeerLinkSettings
    private let loop: any EventLoop
    private let logger: Logger
    private let events: LinkEvents
    private let election: ElectionLinks
    private let learners: LearnerLinks
    let leader: LeaderLinks
    let security: MemberSecurity
    private let electionPort: MemberListener
    private let quorumPort: MemberListener
    /// The port for observers, open while this server is a follower; see `ObserverMaster`.
    private let masterPort: MemberListener
    private let readLog: LogReading
    /// This server's `server.N` line. A more specific client address in `zoo.cfg` stays in effect
    /// until the corresponding address in this line changes.
    var ownLine: EnsembleConfiguration.Member?
    /// Called when a reconfiguration has changed `ownLine`.
    var moveClientPorts:
        ((_ from: EnsembleConfiguration.Member?, _ to: EnsembleConfiguration.Member) -> Void)?

    /// Collects statistics of the learners' send queues.
    var learnerQueues: LearnerQueues? {
        didSet { learners.queues = learnerQueues }
    }

    /// Counts the snapshots that are being sent to learners.
    var oldTrees: OldTrees?

    var learnerTraffic: [LearnerTraffic] { learners.traffic }

    /// The members' addresses, including this server's. A change does not close existing
    /// connections.
    var members: [PeerAddress] {
        didSet {
            let members = Self.byID(members)
            security.members = members
            election.members = members
            leader.members = members
        }
    }

    /// - Parameters:
    ///   - tls: nil if members do not use TLS; likewise `sasl`.
    ///   - deliver: called on the loop, never within `carryOut`, with the events of one socket
    ///     read, or with the other events since the last call.
    init(
        own: ServerID, members: [PeerAddress], _ settings: PeerLinkSettings, tls: MemberTLS? = nil,
        sasl: MemberSASL? = nil, on loop: any EventLoop, logger: Logger,
        readLog: @escaping LogReading,
        deliver: @escaping ([Event]) -> Void
    ) {
        loop.preconditionInEventLoop()
        self.own = own
        self.members = members
        self.settings = settings
        self.loop = loop
        self.logger = logger
        self.readLog = readLog
        let byID = Self.byID(members)
        let events = LinkEvents(loop: loop, receive: deliver)
        self.events = events
        let security = MemberSecurity(own: own, tls, sasl, members: byID, on: loop, logger: logger)
        let election = ElectionLinks(
            own: own, members: byID, settings, security, on: loop, events: events,
            logger: logger)
        let learners = LearnerLinks(settings, events: events, logger: logger)
        leader = LeaderLinks(
            members: byID, settings, security, on: loop, events: events,
            logger: logger)
        self.security = security
        self.election = election
        self.learners = learners
        electionPort = MemberListener(
            "election", on: loop, exitCode: Self.electionPortExitCode, isElection: true,
            keepAlive: settings.tcpKeepAlive, security,
            .init(
                arrivals: settings.maximumUnidentified, handshake: settings.electionHandshakeTimeout
            ),
            logger: logger, accept: election.accept)
        let limits = MemberListener.Limits(
            arrivals: settings.maximumUnidentified, handshake: settings.initTime)
        quorumPort = MemberListener(
            "quorum", on: loop, exitCode: 1, security, limits, logger: logger,
            accept: learners.acceptToLead)
        masterPort = MemberListener(
            "observer master", on: loop, exitCode: 1, security, limits, logger: logger,
            accept: learners.accept)
    }

    /// Source: ExitCode.UNABLE_TO_BIND_QUORUM_PORT, ZooKeeper 3.9.5.
    private static let electionPortExitCode: Int32 = 14

    private static func byID(_ members: [PeerAddress]) -> [ServerID: PeerAddress] {
        Dictionary(members.map { ($0.id, $0) }) { _, last in last }
    }

    /// Opens the election port and the quorum port. Fails with a `LaunchError`, and then leaves
    /// both ports closed.
    func start() -> EventLoopFuture<Void> {
        guard let address = members.first(where: { $0.id == own }) else {
            return loop.makeFailedFuture(
                LaunchError(
                    message: "this server's id is \(own), and there is no line server.\(own); "
                        + "correct myid or add the line", exitCode: 2))
        }
        let opened = electionPort.open(address.election, settings).assumeIsolated()
            .flatMap { self.quorumPort.open(address.quorum, self.settings) }
        opened.whenFailure { _ in self.electionPort.close() }
        return opened.nonisolated()
    }

    /// Closes everything; nothing more is delivered.
    func stop() {
        events.stop()
        security.addresses.stop()
        security.kerberos?.stop()
        electionPort.close()
        quorumPort.close()
        masterPort.close()
        election.stop()
        learners.stop()
        leader.drop()
    }

    /// The given members to which there is no election connection.
    func missing(of servers: [ServerID]) -> [ServerID] {
        servers.filter { $0 != own && !election.isFound($0) }
    }

    func answerStatusRequests(with words: FourLetterWords) {
        election.words = words
    }

    /// Requests another member's status. Returns nil if there is no such member.
    func status(of server: ServerID, loadSeconds: Int?) -> EventLoopFuture<MemberStatus>? {
        security.members[server].map {
            StatusQuery.ask(
                $0, StatusRequest(server: own, loadSeconds: loadSeconds), security, on: loop)
        }
    }

    /// The bound ports; useful if the system chose them.
    var ports: (election: [Int], quorum: [Int]) { (electionPort.ports, quorumPort.ports) }

    /// Executes the effects in order. Each connection with data to send is flushed once, at the
    /// end.
    func carryOut(_ orders: [StepEffects.Peer]) {
        loop.preconditionInEventLoop()
        var broadcast = LearnerLinks.Broadcast()
        for order in orders {
            guard case .sendToLearners(let message, let ids) = order else {
                learners.send(&broadcast)
                carryOut(order)
                continue
            }
            if broadcast.ids != ids { learners.send(&broadcast, before: ids) }
            broadcast.add(message)
        }
        learners.send(&broadcast)
        election.flush()
        learners.flush()
        leader.flush()
    }

    private func carryOut(_ order: StepEffects.Peer) {
        switch order {
        case .vote(let vote, let server): election.queue(vote, to: server)
        case .listen:
            learners.listen()
            if learners.follows { openMasterPort() }
        case .sendToLearner(let message, let link): learners.send(message, to: link)
        case .sendToLearners: preconditionFailure("a broadcast is sent as a whole")
        case .sendSnapshot(let zxid, let snapshot, let link):
            learners.send(oldTrees?.lease(snapshot, to: .learner) ?? snapshot, zxid, to: link)
        case .readLog(let first, let last, let link): read(first...last, for: link)
        case .awaitDrain(let link): learners.awaitDrain(of: link)
        case .disconnectLearner(let link): learners.disconnect(link)
        case .disconnectLearners: learners.disconnectAll()
        case .connect(let server, let link):
            learners.refuse()
            leader.connect(to: server, link)
        case .sendToLeader(let message, let link): leader.send(message, on: link)
        case .readLeader(let isReading, let link): leader.setReading(isReading, on: link)
        case .disconnectLeader(let link):
            masterPort.close()
            learners.park()
            leader.disconnect(link)
        case .configure(let membership): configure(membership)
        }
    }

    /// Opens `observerMasterPort`. Only a follower opens it, because members on one machine may be
    /// configured with the same port number.
    private func openMasterPort() {
        guard let address = members.first(where: { $0.id == own }) else { return }
        let port = settings.observerMasterPort
        let endpoints = address.quorum.map { PeerAddress.Endpoint($0.host, port) }
        masterPort.open(endpoints, settings)
            .whenFailure { [logger] error in
                logger.error(
                    "cannot accept observers on this server",
                    metadata: ["error": "\(plainText(of: error))"])
            }
    }

    /// Applies a new membership. If this server is no longer a member, it keeps listening on its
    /// addresses until it is stopped.
    private func configure(_ membership: Membership) {
        let next = membership.peerAddresses(
            observerMasterPort: settings.observerMasterPort, known: members)
        let before = members.first { $0.id == own }
        let after = next.first { $0.id == own }
        members = next
        if membership.proposed == nil {
            let voters = membership.committed.voters.map(\.description).joined(separator: ",")
            logger.notice(
                "configuration committed",
                metadata: [
                    "voters": "\(voters)", "members": "\(membership.committed.members.count)",
                    "version": "\(membership.committed.version.hexadecimal)",
                ])
        }
        if let line = membership.committed.member(own), line != ownLine {
            moveClientPorts?(ownLine, line)
            ownLine = line
        }
        guard let after, after != before else { return }
        electionPort.close()
        quorumPort.close()
        start().whenFailure { [logger] error in
            logger.error(
                "cannot bind this server's new address; correct its server line",
                metadata: ["error": "\(plainText(of: error))"])
        }
    }

    private func read(_ range: ClosedRange<Zxid>, for link: LinkID) {
        guard let cursor = learners[link]?.logCursor else { return }
        let links = NIOLoopBound(self, eventLoop: loop)
        readLog(range, cursor) { [loop] step in
            loop.execute { links.value.hasRead(step, of: range, for: link) }
        }
    }

    /// A read ends with its link, so that it does not delay the learner's next attempt.
    private func hasRead(_ step: LogHistory.Step, of range: ClosedRange<Zxid>, for link: LinkID) {
        guard let learner = learners[link] else { return }
        switch step {
        case .unfinished(let scan):
            learner.logCursor.scan = scan
            read(range, for: link)
            events.deliver([.quorum(.learnerProgressed(link))])
        case .finished(let batch):
            learner.logCursor.scan = nil
            learner.logCursor.position = batch?.end
            events.deliver([.quorum(.logRead(batch?.entries, link))])
        }
    }
}
