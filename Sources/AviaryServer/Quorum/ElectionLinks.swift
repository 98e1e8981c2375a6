import AviaryConfiguration
import AviaryCore
import AviarySystem
import AviaryWire
import Logging
import NIOCore
import Zab

/// The connections between the election ports. Each pair of servers keeps one connection: the one
/// opened by the server with the larger id.
///
/// Source: QuorumCnxManager, ZooKeeper 3.9.5.
final class ElectionLinks {
    /// The connection state for one other server.
    private struct Peer {
        var link: ElectionLink?
        /// The one message waiting to be sent; a newer one replaces it.
        var newest: Notification?
        /// The last vote sent, which may have been lost with its connection.
        var last: Notification?
        var attempt: MemberDial?
        /// Where to connect if the current attempt fails. Set if the peer requested a connection
        /// after that attempt began.
        var askedBack: [PeerAddress.Endpoint]?
        /// The timeout for a server with a larger id to connect back. That server may already have
        /// opened a link before it received the request. Such a link is about to be replaced, so
        /// its loss is not reported while this timeout is pending.
        var connectBackLimit: Scheduled<Void>?
        /// Whether the link was reported to the state machine.
        var isFound = false
        /// The last logged reason why the server could not be reached.
        var lastFailure: String?

        var isBusy: Bool { attempt != nil || connectBackLimit != nil }
    }

    let events: LinkEvents
    let logger: Logger
    var members: [ServerID: PeerAddress]
    /// Supplies the replies to status requests.
    var words: FourLetterWords?
    private let own: ServerID
    private let settings: PeerLinkSettings
    private let security: MemberSecurity
    private let loop: any EventLoop
    private var peers: [ServerID: Peer] = [:]
    private var touched: [ServerID] = []
    private var unidentified: [ObjectIdentifier: ElectionLink] = [:]
    private var lastAnonymous = ServerID(0)
    private var sparse = NoticePace(perMinute: 1)
    private var isStopped = false

    init(
        own: ServerID, members: [ServerID: PeerAddress], _ settings: PeerLinkSettings,
        _ security: MemberSecurity, on loop: any EventLoop, events: LinkEvents,
        logger: Logger
    ) {
        self.own = own
        self.security = security
        self.members = members
        self.settings = settings
        self.loop = loop
        self.events = events
        self.logger = logger
    }

    func stop() {
        isStopped = true
        words = nil
        for link in unidentified.values { link.discard() }
        for peer in peers.values {
            peer.link?.discard()
            peer.attempt?.cancel()
            peer.connectBackLimit?.cancel()
        }
        unidentified = [:]
        peers = [:]
    }

    // MARK: Sending

    /// Queues a vote for the next `flush`.
    func queue(_ vote: Notification, to server: ServerID) {
        if server == own { return events.report(.quorum(.vote(vote, from: own))) }
        guard members[server] != nil || peers[server] != nil else {
            logger.debug(
                "no address for a server that is not a member", metadata: ["peer": "\(server)"])
            return
        }
        peers[server, default: Peer()].newest = vote
        touched.append(server)
    }

    func flush() {
        for server in touched {
            guard let peer = peers[server] else { continue }
            if peer.link != nil {
                sendNext(to: server)
            } else if !peer.isBusy, let member = members[server] {
                connect(to: server, member.election)
            }
        }
        touched.removeAll(keepingCapacity: true)
    }

    /// Called when a write on the link has completed.
    func hasSent(_ link: ElectionLink) {
        guard let server = link.server, peers[server]?.link === link else { return }
        sendNext(to: server)
    }

    private func sendNext(to server: ServerID) {
        guard let link = peers[server]?.link, !link.isWriting, let vote = peers[server]?.newest
        else { return }
        peers[server]?.newest = nil
        peers[server]?.last = vote
        var bytes = ByteBuffer()
        let start = bytes.beginFrame()
        vote.write(to: &bytes)
        bytes.endFrame(start)
        link.write(bytes)
    }

    // MARK: Connecting

    private func connect(to server: ServerID, _ endpoints: [PeerAddress.Endpoint]) {
        var attempt: MemberDial?
        let dial = MemberDial(to: server, at: endpoints, security, greeting: initialMessage) {
            self.ended(attempt, to: server, $0)
        }
        attempt = dial
        peers[server, default: Peer()].attempt = dial
        let limits = MemberDial.Limits(
            connecting: settings.connectTimeout, handshake: settings.electionHandshakeTimeout,
            silence: settings.silenceLimit)
        dial.start(on: loop, within: limits, keepAlive: settings.tcpKeepAlive)
    }

    private func ended(
        _ attempt: MemberDial?, to server: ServerID,
        _ result: Result<any Channel, MemberDial.Failure>
    ) {
        guard let peer = peers[server], peer.attempt === attempt else { return }
        peers[server]?.attempt = nil
        peers[server]?.askedBack = nil
        switch result {
        case .success(let channel):
            if own < server {
                leave(channel)
                awaitConnection(from: server)
            } else {
                keep(channel, to: server)
            }
        case .failure(let failure):
            logger.log(
                level: peer.lastFailure == failure.description ? .debug : .warning,
                "cannot reach a server's election port",
                metadata: ["peer": "\(server)", "error": "\(failure)"])
            peers[server]?.lastFailure = failure.description
            if let endpoints = peer.askedBack {
                connect(to: server, endpoints)
            } else {
                settle(server)
            }
        }
    }

    /// Closes a connection. With TLS both sides send close_notify, so reading must be enabled
    /// during the close.
    private func leave(_ channel: any Channel) {
        channel.setOption(.autoRead, value: true).whenComplete { _ in channel.close(promise: nil) }
    }

    /// Waits for a server with a larger id to connect back. Only that server's connection is kept;
    /// this server's connection served only as a request to connect back.
    private func awaitConnection(from server: ServerID) {
        let isolated = loop.assumeIsolated()
        peers[server]?.connectBackLimit = isolated.scheduleTask(in: settings.connectBackTime) {
            [weak self] in
            self?.peers[server]?.connectBackLimit = nil
            self?.settle(server)
            self?.askAgain(server)
        }
    }

    /// Repeats the request to connect back, if the server has not connected and a vote is waiting
    /// to be sent to it.
    private func askAgain(_ server: ServerID) {
        guard let peer = peers[server], peer.link == nil, peer.newest != nil, !peer.isBusy,
            let member = members[server]
        else { return }
        connect(to: server, member.election)
    }

    private func keep(_ channel: any Channel, to server: ServerID) {
        let link = ElectionLink(self, channel, server: server)
        do {
            try link.start()
        } catch {
            link.discard()
            return settle(server)
        }
        if link.isOver { settle(server) } else { install(link, to: server) }
    }

    private var initialMessage: ByteBuffer {
        var bytes = ByteBuffer()
        let addresses = (members[own]?.election ?? []).map { ByteString($0.description) }
        InitialMessage(server: own, addresses: addresses, sendsAll: settings.sendsAllAddresses)
            .write(to: &bytes)
        return bytes
    }

    // MARK: Incoming connections

    func accept(_ channel: any Channel, _ admits: @escaping MemberSecurity.Admission) throws {
        guard !isStopped, unidentified.count < settings.maximumUnidentified else {
            logger.log(
                level: sparse.level(), "too many connections to the election port; refusing one",
                metadata: ["remote": "\(channel.remote)"])
            throw MemberListener.Refusal()
        }
        try channel.syncOptions?.setOption(
            .userTimeout, value: settings.silenceLimit.socketMilliseconds)
        let link = ElectionLink(self, channel, admits: admits)
        try link.start(handshakeTimeout: settings.electionHandshakeTimeout)
        unidentified[ObjectIdentifier(link)] = link
    }

    /// Handles the peer's initial message, and keeps or closes the link.
    func introduced(_ link: ElectionLink, _ message: InitialMessage) {
        unidentified[ObjectIdentifier(link)] = nil
        var server = message.server
        guard link.admits(server) else { return link.discard() }
        if server == Self.anonymous {
            lastAnonymous = ServerID(lastAnonymous.rawValue - 1)
            server = lastAnonymous
        }
        if server == own {
            warn(
                "a server connected with this server's own id; give each its own myid", about: link)
            return link.discard()
        }
        guard isWelcome(server) else {
            warn("too many connections from servers that are not members", about: link)
            return link.discard()
        }
        if server < own {
            link.discard()
            connectBack(to: server, message.addresses)
        } else {
            link.server = server
            install(link, to: server)
        }
    }

    /// The id sent by an observer that has no id of its own.
    private static let anonymous = ServerID(.max)
    /// The limit on a peer's addresses, which exceeds what any real server has. Each address causes
    /// a connection attempt.
    private static let maximumAddresses = 8

    private func isWelcome(_ server: ServerID) -> Bool {
        if members[server] != nil || peers[server] != nil { return true }
        return peers.keys.count { members[$0] == nil } < settings.maximumOutsiders
    }

    /// Connects back to a server with a smaller id. Such a server connects only if it has lost its
    /// link, so any existing link to it is dropped.
    private func connectBack(to server: ServerID, _ addresses: [ByteString]) {
        peers[server]?.link?.discard()
        peers[server]?.link = nil
        var endpoints = addresses.prefix(Self.maximumAddresses).compactMap(
            PeerAddress.Endpoint.init
        )
        .filter { !$0.isWildcard }
        if endpoints.isEmpty { endpoints = members[server]?.election ?? [] }
        if endpoints.isEmpty {
            logger.debug("a connecting server sent no address", metadata: ["peer": "\(server)"])
            settle(server)
        } else if peers[server]?.attempt != nil {
            peers[server]?.askedBack = endpoints
        } else {
            connect(to: server, endpoints)
        }
    }

    // MARK: Links going up and down

    private func install(_ link: ElectionLink, to server: ServerID) {
        var peer = peers[server] ?? Peer()
        peer.link?.discard()
        peer.attempt?.cancel()
        peer.link = link
        peer.attempt = nil
        peer.askedBack = nil
        peer.lastFailure = nil
        if peer.newest == nil { peer.newest = peer.last }
        let isNew = !peer.isFound
        peer.isFound = true
        peers[server] = peer
        if isNew {
            logger.log(
                level: level(server), "election link up",
                metadata: ["peer": "\(server)", "remote": "\(link.remote)"])
            if members[server] != nil { events.report(.quorum(.voterFound(server))) }
        }
        sendNext(to: server)
    }

    func lost(_ link: ElectionLink) {
        unidentified[ObjectIdentifier(link)] = nil
        guard let server = link.server, peers[server]?.link === link else { return }
        peers[server]?.link = nil
        settle(server)
    }

    func isFound(_ server: ServerID) -> Bool { peers[server]?.link != nil }

    /// Reports the link as down, if the server has no link and no connection attempt is in
    /// progress.
    private func settle(_ server: ServerID) {
        guard let peer = peers[server], peer.link == nil, !peer.isBusy else { return }
        peers[server]?.isFound = false
        if members[server] == nil { peers[server] = nil }
        guard peer.isFound else { return }
        logger.log(level: level(server), "election link down", metadata: ["peer": "\(server)"])
        if members[server] != nil { events.report(.quorum(.voterLost(server))) }
    }

    /// The log level for link changes: `debug` for non-members, so that they cannot flood the log
    /// by reconnecting.
    private func level(_ server: ServerID) -> Logger.Level {
        members[server] == nil ? .debug : .info
    }

    func warn(
        _ message: Logger.Message, about link: ElectionLink, metadata: Logger.Metadata = [:]
    ) {
        var metadata = metadata
        metadata["remote"] = "\(link.remote)"
        if let server = link.server { metadata["peer"] = "\(server)" }
        logger.log(level: sparse.level(), message, metadata: metadata)
    }
}

extension Channel {
    /// The peer's address, for log messages.
    var remote: String { remoteAddress.map { "\($0)" } ?? "unknown" }
}

extension TimeAmount {
    var socketMilliseconds: SocketOptionValue {
        SocketOptionValue(clamping: nanoseconds / 1_000_000)
    }
}
