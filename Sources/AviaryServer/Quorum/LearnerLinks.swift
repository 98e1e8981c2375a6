import AviaryConfiguration
import AviaryCore
import AviaryWire
import Logging
import NIOCore
import Zab

/// The connections of learners to this server's quorum port.
///
/// Deviation: ZooKeeper opens the port when a server begins to lead, and learners that connect too
/// early retry. Here it is always open, and early connections are parked briefly.
final class LearnerLinks {
    /// How a new learner connection is handled.
    private enum Welcome {
        /// The connection is held briefly, in case this server becomes the leader.
        case parking
        case listening
        /// The connection is refused, because this server follows another.
        case refusing
    }

    let events: LinkEvents
    let logger: Logger
    private let settings: PeerLinkSettings
    private var welcome = Welcome.parking
    /// Whether this server is connected or connecting to a leader. If so, it accepts no learners
    /// other than observers.
    private(set) var follows = false
    private var lastLink: UInt64 = 0
    /// The links that were reported to the state machine.
    private var links: [LinkID: LearnerLink] = [:]
    private var parked: [LinkID: LearnerLink] = [:]
    /// Links that are parked, or have not sent a packet.
    private var unidentified: Set<LinkID> = []
    private var touched: [LearnerLink] = []
    /// The learner that forwarded the latest request.
    private var requester: LinkID?
    private var sparse = NoticePace(perMinute: 1)
    private var isStopped = false
    /// Collects statistics of the send queues.
    var queues: LearnerQueues?

    init(
        _ settings: PeerLinkSettings, events: LinkEvents, logger: Logger
    ) {
        self.settings = settings
        self.events = events
        self.logger = logger
    }

    /// Accepts a connection on the quorum port, from a learner that expects this server to lead.
    func acceptToLead(
        _ channel: any Channel, _ admits: @escaping MemberSecurity.Admission
    ) throws {
        if follows { throw MemberListener.Refusal() }
        try accept(channel, admits)
    }

    func accept(_ channel: any Channel, _ admits: @escaping MemberSecurity.Admission) throws {
        if isStopped || welcome == .refusing { throw MemberListener.Refusal() }
        let count = links.count + parked.count
        guard unidentified.count < settings.maximumUnidentified, count < settings.maximumLearners
        else {
            logger.log(
                level: levelForUnidentified(),
                "too many connections to the quorum port; refusing one",
                metadata: ["remote": "\(channel.remote)"])
            throw MemberListener.Refusal()
        }
        lastLink += 1
        let link = LearnerLink(self, channel, id: LinkID(lastLink), settings, admits)
        try channel.pipeline.syncOperations.addHandler(link)
        unidentified.insert(link.id)
        if welcome == .listening {
            announce(link)
        } else {
            parked[link.id] = link
            link.park(for: settings.parkingTime)
        }
    }

    var traffic: [LearnerTraffic] { links.values.compactMap(\.traffic) }

    // MARK: Effects

    func listen() {
        welcome = .listening
        let early = parked.values.sorted { $0.id.rawValue < $1.id.rawValue }
        parked = [:]
        for link in early { announce(link) }
    }

    /// Rejects learners, including parked ones, because this server follows another.
    func refuse() {
        follows = true
        welcome = .refusing
        for link in parked.values { discard(link) }
        parked = [:]
    }

    /// Parks new connections again, because this server no longer follows.
    func park() {
        follows = false
        if welcome == .refusing { welcome = .parking }
    }

    func send(_ message: LeaderMessage, to id: LinkID) {
        guard let link = links[id] else { return }
        touch(link)
        link.queue(of: message.run?.count ?? 1) { message.write(to: &$0) }
    }

    /// Messages to the same learners, encoded once for all of them.
    struct Broadcast {
        private(set) var ids: [LinkID] = []
        fileprivate var messages: [LeaderMessage] = []

        mutating func add(_ message: LeaderMessage) { messages.append(message) }
    }

    /// Sends the messages collected so far, and starts a new broadcast to `ids`.
    func send(_ broadcast: inout Broadcast, before ids: [LinkID] = []) {
        defer { broadcast = Broadcast(ids: ids) }
        if broadcast.messages.isEmpty { return }

        // A buffer that grew with each run would copy the earlier ones again.
        var (bytes, count) = (ByteBuffer(), 0)
        bytes.reserveCapacity(broadcast.messages.reduce(0) { $0 + $1.estimatedByteCount })
        for message in broadcast.messages {
            message.write(to: &bytes)
            count += message.run?.count ?? 1
        }

        for id in broadcast.ids {
            guard let link = links[id] else { continue }
            touch(link)
            link.queue(bytes, of: count)
        }
    }

    func send(_ snapshot: TreeSnapshot, _ zxid: Zxid, to id: LinkID) {
        guard let link = links[id] else { return }
        touch(link)
        link.queue { LeaderMessage.snap(zxid).write(to: &$0) }
        link.queue(snapshot)
    }

    func awaitDrain(of id: LinkID) {
        guard let link = links[id] else { return }
        touch(link)
        link.awaitDrain()
    }

    func disconnect(_ id: LinkID) {
        events.withdraw { $0.isOfLearner(id) }
        if let link = links.removeValue(forKey: id) { discard(link) }
    }

    func disconnectAll() {
        // A successor that lacks the last proposals would not get this server's vote.
        flush()
        welcome = .parking
        for link in links.values { discard(link) }
        links = [:]
    }

    func flush() {
        // Flush the learner that forwarded the latest request first: that learner can answer its
        // client only after it has logged the write.
        if let requester, let index = touched.firstIndex(where: { $0.id == requester }) {
            touched.swapAt(0, index)
        }
        for link in touched { link.flush() }
        touched.removeAll(keepingCapacity: true)
    }

    func stop() {
        isStopped = true
        disconnectAll()
        refuse()
    }

    private func touch(_ link: LearnerLink) {
        if link.isTouched { return }
        link.isTouched = true
        touched.append(link)
    }

    private func announce(_ link: LearnerLink) {
        links[link.id] = link
        events.report(.quorum(.learnerConnected(link.id)))
        link.welcome(for: settings.initTime)
    }

    private func discard(_ link: LearnerLink) {
        unidentified.remove(link.id)
        events.withdraw { $0.isOfLearner(link.id) }
        link.discard()
    }

    // MARK: Callbacks from links

    func isAnnounced(_ link: LearnerLink) -> Bool { links[link.id] != nil }

    subscript(id: LinkID) -> LearnerLink? { links[id] }

    func asked(_ link: LearnerLink) { requester = link.id }

    func introduced(_ link: LearnerLink) {
        unidentified.remove(link.id)
    }

    func lost(_ link: LearnerLink) {
        unidentified.remove(link.id)
        parked[link.id] = nil
        guard links.removeValue(forKey: link.id) != nil else { return }
        events.report(.quorum(.learnerLost(link.id)))
    }

    func levelForUnidentified() -> Logger.Level { sparse.level() }
}

extension PeerLinks.Event {
    /// Whether the event concerns this learner link.
    fileprivate func isOfLearner(_ link: LinkID) -> Bool {
        guard case .quorum(let event) = self else { return false }
        return switch event {
        case .learnerConnected(let id), .learnerLost(let id): id == link
        case .receivedFromLearner(_, let id), .logRead(_, let id): id == link
        default: false
        }
    }
}
