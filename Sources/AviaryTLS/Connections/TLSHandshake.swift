package import NIOCore
import NIOSSL
import NIOTLS

/// The peer of a TLS connection.
package struct TLSPeer: Sendable {
    /// The certificate's subject, in the form used in ACLs.
    package let name: String
    let certificate: TLSCertificate
    fileprivate let chain: [TLSCertificate]
    private let isPinned: Bool
    /// Whether the certificate was accepted only by `TLSExpectation.guests`.
    package let isGuest: Bool

    init(_ certificate: TLSCertificate, chain: [TLSCertificate], isPinned: Bool, isGuest: Bool) {
        self.chain = chain
        self.isGuest = isGuest
        self.isPinned = isPinned
        self.certificate = certificate
        name = certificate.name
    }

    /// The host names and addresses in the peer's certificate, for messages.
    package var hosts: [String] { certificate.hosts }

    package func allows(_ role: TLSRole) -> Bool { isPinned || certificate.allows(role) }

    /// Whether the peer's certificate matches one of these hosts or addresses.
    package func isFor(oneOf names: [String]) -> Bool { certificate.isFor(oneOf: names) }
}

/// The requirements on the peer's certificate.
package struct TLSExpectation: Sendable {
    /// The certificate must match one of these hosts or addresses; nil skips the check.
    package var names: [String]?
    package var roles: [TLSRole]
    /// Further acceptable names, looked up only if none of `names` matches.
    package var otherNames: (@Sendable () -> EventLoopFuture<[String]>)?
    /// Additional subjects to accept, provided that the given context trusts their certificates.
    package var guests: (names: [String], context: TLSContext)?

    package init(roles: [TLSRole], names: [String]? = nil) {
        self.roles = roles
        self.names = names
    }
}

extension TLSContext {
    package typealias Finished = (Result<TLSPeer?, TLSFailure>) -> Void

    /// Starts TLS on an accepted connection. Call this on the channel's event loop, and add the
    /// application's handlers after the TLS handlers, at the latest in `finished`.
    ///
    /// - Parameters:
    ///   - position: where to insert the handlers in the pipeline.
    ///   - readsItself: auto-read is off, so the handshake must issue its own reads.
    ///   - finished: called once on the event loop, with the peer if it presented a certificate.
    ///     After a failure the connection is closed.
    package func accept(
        _ channel: any Channel, at position: ChannelPipeline.SynchronousOperations.Position = .last,
        expecting expectation: TLSExpectation = TLSExpectation(roles: [.client]),
        within limit: TimeAmount, readsItself: Bool = false, finished: @escaping Finished
    ) throws {
        let (context, verifier) = context(for: .server)
        let verification = PeerVerification(verifier, of: self, expectation)
        let callback: NIOSSLCustomVerificationCallback = verification.verify
        let tls = NIOSSLServerHandler(
            context: context,
            customVerificationCallback: settings.clientCertificate == .none ? nil : callback,
            configuration: NIOSSLHandler.Configuration())
        let handshake = TLSHandshake(tls, verification, limit, readsItself, finished)
        try channel.pipeline.syncOperations.addHandlers(
            [HandshakeSizeLimit(verification), tls, handshake], position: position)
    }

    /// Whether this context would accept a client that another one has verified. If so, a later
    /// revocation here closes the connection too.
    ///
    /// - Parameter names: as in `TLSExpectation`.
    package func adopt(_ client: TLSPeer, on channel: any Channel, names: [String]?) -> Bool {
        settings.clientCertificate != .none
            && verifier(as: .server).refusal(of: client.chain, as: [.client], names: names) == nil
            && track(channel, chain: client.chain)
    }

    /// Starts TLS on an outgoing connection. Call it on the channel's event loop.
    ///
    /// - Parameters:
    ///   - host: the name or address that was connected to.
    ///   - finished: as for `accept`.
    package func connect(
        _ channel: any Channel, to host: String, expecting expectation: TLSExpectation,
        within limit: TimeAmount, finished: @escaping Finished
    ) throws {
        let (context, verifier) = context(for: .client)
        let verification = PeerVerification(verifier, of: self, expectation)
        let tls = try NIOSSLClientHandler(
            context: context, serverHostname: Self.indication(host),
            customVerificationCallback: verification.verify)
        let handshake = TLSHandshake(tls, verification, limit, true, finished)
        try channel.pipeline.syncOperations.addHandlers([tls, handshake], position: .last)
    }

    /// The SNI host name; nil for an IP address or an invalid name.
    static func indication(_ host: String) -> String? {
        let isName = host.utf8.allSatisfy { $0 > 0x20 && $0 < 0x7F } && host.utf8.count < 256
        return isName && !host.isEmpty && IPText.bytes(of: host) == nil ? host : nil
    }
}

/// Waits for the handshake to complete, then removes itself.
final class TLSHandshake: ChannelInboundHandler, RemovableChannelHandler {
    typealias InboundIn = ByteBuffer

    private let tls: NIOSSLHandler
    /// The verification of the peer; nil if its certificate is only inspected, not verified.
    private let verification: PeerVerification?
    private let limit: TimeAmount
    private let readsItself: Bool
    private var finished: TLSContext.Finished?
    private var hasFailed = false
    private var deadline: Scheduled<Void>?

    init(
        _ tls: NIOSSLHandler, _ verification: PeerVerification?, _ limit: TimeAmount,
        _ readsItself: Bool,
        _ finished: @escaping TLSContext.Finished
    ) {
        self.tls = tls
        self.verification = verification
        self.limit = limit
        self.readsItself = readsItself
        self.finished = finished
    }

    func handlerAdded(context: ChannelHandlerContext) {
        if context.channel.isActive { begin(context) }
    }

    func channelActive(context: ChannelHandlerContext) {
        begin(context)
        context.fireChannelActive()
    }

    private func begin(_ context: ChannelHandlerContext) {
        if deadline != nil || finished == nil { return }
        deadline = context.eventLoop.assumeIsolated().scheduleTask(in: limit) { [weak self] in
            self?.end(
                .failure(
                    TLSFailure("does not finish the TLS handshake in time", cause: .silence)),
                context.channel)
        }
        if readsItself { context.read() }
    }

    /// Drops data that a rejected peer sent along with its handshake.
    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        if !hasFailed { context.fireChannelRead(data) }
    }

    func channelReadComplete(context: ChannelHandlerContext) {
        if readsItself && finished != nil { context.read() }
        context.fireChannelReadComplete()
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        guard case .handshakeCompleted = event as? TLSUserEvent else {
            return context.fireUserInboundEventTriggered(event)
        }
        let peer = verification?.peer(tls.peerCertificate)
        verification?.track(context.channel)
        if let refusal = verification?.refusal {
            return end(.failure(TLSFailure(refusal, refusal: refusal)), context.channel)
        }
        guard !hasFailed else { return }
        end(.success(peer), context.channel)
        context.pipeline.syncOperations.removeHandler(context: context, promise: nil)
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        guard finished != nil else { return context.fireErrorCaught(error) }
        end(.failure(TLSFailure(error, refusal: verification?.refusal)), context.channel)
    }

    func channelInactive(context: ChannelHandlerContext) {
        failAsClosed(context.channel)
        context.fireChannelInactive()
    }

    /// Fails an unfinished handshake. If the handler was added just after its channel closed, this
    /// is the only event that it receives.
    func handlerRemoved(context: ChannelHandlerContext) { failAsClosed(context.channel) }

    private func failAsClosed(_ channel: any Channel) {
        guard finished != nil else { return }
        end(
            .failure(TLSFailure("closes the connection during the TLS handshake", cause: .silence)),
            channel)
    }

    private func end(_ result: Result<TLSPeer?, TLSFailure>, _ channel: any Channel) {
        deadline?.cancel()
        guard let finished else { return }
        self.finished = nil
        if case .failure = result { hasFailed = true }
        finished(result)
        if hasFailed { channel.close(promise: nil) }
    }
}
