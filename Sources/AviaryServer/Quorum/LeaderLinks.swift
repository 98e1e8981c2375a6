import AviaryConfiguration
import AviaryCore
import AviaryWire
import Logging
import NIOCore
import Zab

/// The connection to the leader. There is one at a time, and the state machine assigns its id.
final class LeaderLinks {
    private enum State {
        case none
        case connecting(LinkID, MemberDial)
        case connected(LeaderLink)
    }

    let events: LinkEvents
    let logger: Logger
    var members: [ServerID: PeerAddress]
    /// The size in bytes of the transactions that this server has not yet synced to disk.
    var unsyncedBytes: () -> Int = { 0 }
    private let settings: PeerLinkSettings
    private let security: MemberSecurity
    private let loop: any EventLoop
    private var state = State.none
    private var isTouched = false
    /// The last logged reason why a server could not be reached.
    private var lastFailure: String?

    init(
        members: [ServerID: PeerAddress], _ settings: PeerLinkSettings,
        _ security: MemberSecurity, on loop: any EventLoop, events: LinkEvents,
        logger: Logger
    ) {
        self.members = members
        self.security = security
        self.settings = settings
        self.loop = loop
        self.events = events
        self.logger = logger
    }

    // MARK: Effects

    func connect(to server: ServerID, _ id: LinkID) {
        drop()
        guard let member = members[server] else {
            logger.warning(
                "cannot follow a server whose address is not known",
                metadata: ["peer": "\(server)"])
            return events.report(.quorum(.leaderLost(id)))
        }
        let dial = MemberDial(to: server, at: member.quorum, security) {
            self.ended($0, to: server, id)
        }
        state = .connecting(id, dial)
        let limits = MemberDial.Limits(
            connecting: settings.connectTimeout, handshake: settings.initTime)
        dial.start(on: loop, within: limits)
    }

    /// Queues a message for the next `flush`.
    func send(_ message: LearnerMessage, on id: LinkID) {
        guard case .connected(let link) = state, link.id == id else { return }
        isTouched = true
        link.queue { message.write(to: &$0) }
    }

    func setReading(_ isReading: Bool, on id: LinkID) {
        if case .connected(let link) = state, link.id == id { link.setReading(isReading) }
    }

    func flush() {
        guard isTouched else { return }
        isTouched = false
        if case .connected(let link) = state { link.flush() }
    }

    func disconnect(_ id: LinkID) {
        events.withdraw { $0.isOfLeader(id) }
        if currentID == id { drop() }
    }

    /// Closes the connection or cancels the attempt, without reporting an event.
    func drop() {
        guard let id = currentID else { return }
        events.withdraw { $0.isOfLeader(id) }
        switch state {
        case .none: break
        case .connecting(_, let dial): dial.cancel()
        case .connected(let link):
            logger.info(
                "disconnecting from the leader",
                metadata: ["peer": "\(link.server)", "link": "\(id)"])
            link.discard()
        }
        state = .none
    }

    private var currentID: LinkID? {
        switch state {
        case .none: nil
        case .connecting(let id, _): id
        case .connected(let link): link.id
        }
    }

    // MARK: Outcomes

    private func ended(
        _ result: Result<any Channel, MemberDial.Failure>, to server: ServerID, _ id: LinkID
    ) {
        switch result {
        case .success(let channel): connected(channel, to: server, id)
        case .failure(let failure):
            logger.log(
                level: lastFailure == failure.description ? .debug : .warning,
                "cannot reach a leader's quorum port",
                metadata: ["peer": "\(server)", "error": "\(failure)"])
            lastFailure = failure.description
            state = .none
            events.report(.quorum(.leaderLost(id)))
        }
    }

    private func connected(_ channel: any Channel, to server: ServerID, _ id: LinkID) {
        lastFailure = nil
        let link = LeaderLink(self, channel, to: server, id: id, settings)
        state = .connected(link)
        logger.info(
            "connected to the leader",
            metadata: ["peer": "\(server)", "link": "\(id)", "remote": "\(channel.remote)"])
        events.report(.quorum(.leaderConnected(id)))
        do {
            try link.start()
        } catch {
            // The channel was closed before it could be used.
            lost(link, plainText(of: error))
            channel.close(promise: nil)
        }
    }

    func lost(_ link: LeaderLink, _ reason: String) {
        guard case .connected(let current) = state, current === link else { return }
        state = .none
        logger.info(
            "connection to the leader lost",
            metadata: ["peer": "\(link.server)", "link": "\(link.id)", "reason": "\(reason)"])
        events.report(.quorum(.leaderLost(link.id)))
    }
}

extension PeerLinks.Event {
    /// Whether the event concerns this leader link.
    fileprivate func isOfLeader(_ link: LinkID) -> Bool {
        switch self {
        case .tree(_, _, let id): return id == link
        case .quorum(let event):
            return switch event {
            case .leaderConnected(let id), .leaderLost(let id): id == link
            case .receivedFromLeader(_, let id): id == link
            default: false
            }
        }
    }
}
