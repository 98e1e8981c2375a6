import AviaryConfiguration
import AviaryCore
import AviarySockets
import AviaryTLS
import AviaryWire
import Logging
import NIOCore
import NIOPosix

/// Listens for other members on one or more addresses. Connections are passed on only after any
/// required TLS and SASL handshakes.
final class MemberListener {
    /// The connection is refused, for example because there are too many.
    struct Refusal: Error {}

    /// Adds a handler to a new connection, whose `autoRead` is off. If it throws, the connection is
    /// closed.
    typealias Accept = (any Channel, @escaping MemberSecurity.Admission) throws -> Void

    private let loop: any EventLoop
    /// The port's name in messages.
    private let name: String
    /// The process's exit code if the port cannot be bound.
    private let exitCode: Int32
    private let keepAlive: Bool
    /// Whether callers send their server id before they authenticate.
    private let isElection: Bool
    private let security: MemberSecurity
    private let limits: Limits
    private let accept: Accept
    private let logger: Logger
    private var channels: [any Channel] = []
    /// Connections that are still in a TLS or SASL handshake.
    private var arrivals: Set<ObjectIdentifier> = []
    private var sparse = NoticePace(perMinute: 1)

    /// Limits on connections that have not been handed to a link yet.
    struct Limits {
        let arrivals: Int
        /// The timeout of each handshake.
        let handshake: TimeAmount
    }

    init(
        _ name: String, on loop: any EventLoop, exitCode: Int32, isElection: Bool = false,
        keepAlive: Bool = false,
        _ security: MemberSecurity, _ limits: Limits, logger: Logger, accept: @escaping Accept
    ) {
        self.name = name
        self.isElection = isElection
        self.security = security
        self.limits = limits
        self.loop = loop
        self.exitCode = exitCode
        self.keepAlive = keepAlive
        self.logger = logger
        self.accept = accept
    }

    /// The bound ports; useful if the system chose them.
    var ports: [Int] { channels.compactMap { $0.localAddress?.port } }

    /// Listens on each of the endpoints' addresses that is local to this machine.
    ///
    /// Fails with a `LaunchError` if no address is local or an address is in use, and with a
    /// `ListeningSockets.Failure` if no name resolves. No socket stays open after a failure.
    func open(
        _ endpoints: [PeerAddress.Endpoint], _ settings: PeerLinkSettings
    ) -> EventLoopFuture<Void> {
        let wanted = settings.listensOnAllAddresses ? Self.everywhere(endpoints) : endpoints
        return ListeningSockets.open(
            wanted, onlyIPv4: settings.listensOnIPv4Only, with: bootstrap, on: loop
        ).assumeIsolated()
            .flatMapErrorThrowing { throw self.refusal($0) }
            .map { sockets in
                self.channels = sockets.channels
                for absence in sockets.absences { self.warn(absence) }
            }.nonisolated()
    }

    private func warn(_ absence: ListeningSockets.Failure) {
        logger.warning(
            "the \(name) port is not bound to an address that others may try",
            metadata: ["address": "\(absence.endpoint)", "error": "\(absence)"])
    }

    func close() {
        for channel in channels { channel.close(promise: nil) }
        channels = []
    }

    /// One wildcard endpoint for each distinct port.
    private static func everywhere(_ endpoints: [PeerAddress.Endpoint]) -> [PeerAddress.Endpoint] {
        Set(endpoints.map(\.port)).sorted().map { PeerAddress.Endpoint("::", $0) }
    }

    private var bootstrap: ServerBootstrap {
        let port = NIOLoopBound(self, eventLoop: loop)
        return ServerBootstrap(group: loop)
            .serverChannelOption(.backlog, value: Self.backlog)
            .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            .serverChannelInitializer(listenerKeptFromChildren)
            .childChannelOption(.tcpOption(.tcp_nodelay), value: 1)
            .childChannelOption(.socketOption(.so_keepalive), value: keepAlive ? 1 : 0)
            .childChannelOption(.maxMessagesPerRead, value: 1)
            .childChannelOption(.autoRead, value: false)
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.keepFromChildren()
                    try port.value.receive(channel)
                }
            }
    }

    private static let backlog: CInt = 128

    // MARK: From the socket to the link

    private func receive(_ channel: any Channel) throws {
        guard let tls = security.tls else { return try admit(channel, nil) }
        try enter(channel)
        let id = ObjectIdentifier(channel)
        // A connecting member always sends first, so a connection that sends nothing is not from a
        // member, and is closed.
        let deadline = loop.assumeIsolated().scheduleTask(in: tls.detectionTime) {
            channel.close(promise: nil)
        }
        let first = FirstByte(readsItself: true) { [self] byte, channel in
            deadline.cancel()
            if byte == FirstByte.ofTLS {
                try encrypt(channel, tls)
                return true
            }
            arrivals.remove(id)
            if tls.admitsPlain {
                try admit(channel, nil)
                return true
            }
            security.refusePlain(channel)
            channel.close(promise: nil)
            return false
        }
        try channel.pipeline.syncOperations.addHandler(first)
    }

    private func encrypt(_ channel: any Channel, _ tls: MemberTLS) throws {
        try tls.context.accept(
            channel, expecting: security.expectationOfCallers(tls), within: limits.handshake,
            readsItself: true
        ) { [self] result in
            arrivals.remove(ObjectIdentifier(channel))
            switch result {
            case .success(let peer):
                do {
                    try admit(channel, peer)
                } catch {
                    channel.close(promise: nil)
                }
            case .failure(let failure):
                if failure.isRefusal { security.driver?.countRefusedCredential() }
                // When two members call each other at once, one of them hangs up.
                security.refuse(
                    nil, channel, security.text(of: failure, isCaller: true),
                    level: failure.cause == .silence ? .notice : .warning)
            }
        }
    }

    /// - Parameter peer: the caller's certificate, if it presented one.
    private func admit(_ channel: any Channel, _ peer: TLSPeer?) throws {
        let first = FirstByte { [security] byte, channel in
            switch byte {
            case FirstByte.ofTLS: security.refuseTLS(channel)
            case AuthenticationPacket.firstByte where security.sasl == nil:
                security.refuse(nil, channel, MemberSecurity.unexpectedSASL)
            default: return true
            }
            channel.close(promise: nil)
            return false
        }
        try channel.pipeline.syncOperations.addHandler(first)
        let admission = security.admission(of: peer, on: channel)
        guard let sasl = security.sasl else { return try accept(channel, admission) }
        var exchange = sasl.acceptance(isElection: isElection)
        exchange.kerberos = security.kerberos?.acceptance { [security] in
            security.driver?.countRefusedCredential()
        }
        let remote = RemoteAddress(channel.remoteAddress)
        exchange.admit = { [security] user, isCorrect in
            let attempt = LoginAttempt(scheme: "sasl", user: user, from: remote)
            return security.driver?.admit(attempt, isCorrect: isCorrect) ?? true
        }
        try authenticate(channel, exchange, admission)
    }

    private func authenticate(
        _ channel: any Channel, _ exchange: AcceptedMember,
        _ admission: @escaping MemberSecurity.Admission
    ) throws {
        let id = ObjectIdentifier(channel)
        try enter(channel)
        let handler = MemberExchangeHandler(exchange, within: limits.handshake) { [self] result in
            arrivals.remove(id)
            switch result {
            case .success:
                do {
                    try accept(channel, admission)
                } catch {
                    channel.close(promise: nil)
                }
            case .failure(let refusal): security.refuse(nil, channel, refusal.reason)
            }
        }
        try channel.pipeline.syncOperations.addHandler(handler)
    }

    /// Counts a connection against the handshake limit until it is handed to a link.
    private func enter(_ channel: any Channel) throws {
        guard arrivals.count < limits.arrivals else {
            logger.log(
                level: sparse.level(), "too many handshakes on the \(name) port; refusing one",
                metadata: ["remote": "\(channel.remote)"])
            throw Refusal()
        }
        let id = ObjectIdentifier(channel)
        arrivals.insert(id)
        channel.closeFuture.assumeIsolated().whenComplete { _ in self.arrivals.remove(id) }
    }

    private func refusal(_ error: any Error) -> any Error {
        guard let failure = error as? ListeningSockets.Failure, failure.reason != .unknownName
        else { return error }
        let advice = failure.advice(
            port: "give this server another port in its server line",
            address:
                "see if the file myid has this server's number; correct it or the server's line, or "
                + "set quorumListenOnAllIPs=true if the address is not one of this machine")
        let place = "\(failure.endpoint), the \(name) port"
        return LaunchError(
            message: "cannot bind \(place): \(failure); \(advice)", exitCode: exitCode)
    }
}
