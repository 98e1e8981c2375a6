import AviaryConfiguration
import AviarySockets
import AviarySystem
import AviaryTLS
import AviaryWire
import NIOCore
import NIOPosix
import Zab

/// One attempt to connect to a member at any of its addresses: all are tried at once, and the first
/// connection to succeed is used. With TLS the handshake begins at once, because Apache's election
/// port blocks on the handshake and accepts no other connection meanwhile.
///
/// Source: Learner.connectToLeader with multiple addresses, ZooKeeper 3.9.5.
final class MemberDial {
    struct Failure: Error, CustomStringConvertible {
        /// The addresses that were tried, and each one's error.
        let description: String
        /// Whether the member had accepted the connection.
        let wasConnected: Bool
    }

    /// The timeout of each step.
    struct Limits {
        let connecting: TimeAmount
        let handshake: TimeAmount
        /// The TCP user timeout; zero means the system's default.
        var silence = TimeAmount.zero
    }

    private let server: ServerID
    private let endpoints: [PeerAddress.Endpoint]
    private let security: MemberSecurity
    private let greeting: ByteBuffer?
    private var limits: Limits?
    private var keepAlive = false
    /// The exchange for the second connection, once the member has refused the password.
    private var fallback: CallingMember?
    private var failures: [String] = []
    /// The first connection to succeed.
    private var channel: (any Channel)?
    private var finished: ((Result<any Channel, Failure>) -> Void)?

    /// Nothing is read from the channel before the caller enables reading.
    ///
    /// - Parameters:
    ///   - greeting: the first bytes to send.
    ///   - finished: called once, unless the attempt is cancelled first.
    init(
        to server: ServerID, at endpoints: [PeerAddress.Endpoint], _ security: MemberSecurity,
        greeting: ByteBuffer? = nil, finished: @escaping (Result<any Channel, Failure>) -> Void
    ) {
        self.server = server
        self.endpoints = endpoints
        self.security = security
        self.greeting = greeting
        self.finished = finished
    }

    func start(on loop: any EventLoop, within limits: Limits, keepAlive: Bool = false) {
        precondition(!endpoints.isEmpty, "there is an address to connect to")
        self.limits = limits
        self.keepAlive = keepAlive
        for endpoint in endpoints {
            security.addresses.addresses(of: endpoint.host) { answer in
                guard self.finished != nil else { return }
                switch answer {
                case .failure(let error): self.ended(.failure(error), endpoint)
                case .success(let addresses):
                    Self.bootstrap(on: loop, limits, keepAlive: keepAlive)
                        .resolver(KnownAddresses(addresses: addresses, loop: loop))
                        .connect(host: endpoint.host, port: endpoint.port)
                        .assumeIsolated().whenComplete { self.ended($0, endpoint) }
                }
            }
        }
    }

    private static func bootstrap(on loop: any EventLoop, _ limits: Limits, keepAlive: Bool)
        -> ClientBootstrap
    {
        ClientBootstrap(group: loop)
            .connectTimeout(limits.connecting)
            .channelOption(.tcpOption(.tcp_nodelay), value: 1)
            .channelOption(.socketOption(.so_keepalive), value: keepAlive ? 1 : 0)
            .channelOption(.userTimeout, value: limits.silence.socketMilliseconds)
            .channelOption(.maxMessagesPerRead, value: 1)
            .channelOption(.autoRead, value: false)
            .channelInitializer(keptFromChildren)
    }

    func cancel() {
        finished = nil
        channel?.close(promise: nil)
    }

    private func ended(_ result: Result<any Channel, any Error>, _ endpoint: PeerAddress.Endpoint) {
        switch result {
        case .success(let channel):
            guard finished != nil, self.channel == nil else {
                channel.close(promise: nil)
                return
            }
            self.channel = channel
            security.note(server, on: channel)
            encrypt(channel, endpoint)
        case .failure(let error):
            failures.append("\(endpoint): \(plainText(of: error))")
            if failures.count == endpoints.count { fail(failures.joined(separator: "; ")) }
        }
    }

    private func encrypt(_ channel: any Channel, _ endpoint: PeerAddress.Endpoint) {
        guard let tls = security.tls, tls.isSpoken, let limits else {
            return greet(channel, endpoint)
        }
        do {
            try tls.context.connect(
                channel, to: endpoint.host,
                expecting: security.expectation(of: server, at: endpoint.host, tls),
                within: limits.handshake
            ) { result in
                switch result {
                case .success: self.greet(channel, endpoint)
                case .failure(let failure):
                    let reason = self.security.text(of: failure, isCaller: false)
                    self.fail("\(endpoint): \(reason)")
                }
            }
        } catch {
            channel.close(promise: nil)
            fail("\(endpoint): \(plainText(of: error))")
        }
    }

    private func greet(_ channel: any Channel, _ endpoint: PeerAddress.Endpoint) {
        guard let greeting else { return authenticate(channel, endpoint) }
        channel.writeAndFlush(greeting).assumeIsolated().whenComplete { result in
            switch result {
            case .success: self.authenticate(channel, endpoint)
            case .failure(let error): self.fail(plainText(of: error))
            }
        }
    }

    private func authenticate(_ channel: any Channel, _ endpoint: PeerAddress.Endpoint) {
        let exchange: (any MemberExchange)? =
            security.kerberos?.call(server, at: endpoint.host) ?? fallback ?? security.sasl?.call()
        guard let exchange, let limits else {
            return end(.success(channel))
        }
        let handler = MemberExchangeHandler(exchange, within: limits.handshake) { result in
            switch result {
            case .success: self.end(.success(channel))
            case .failure(let refusal): self.refused(refusal, on: channel.eventLoop, limits)
            }
        }
        do {
            try channel.pipeline.syncOperations.addHandler(handler)
        } catch {
            fail(plainText(of: error))
        }
    }

    /// A member closes the connection after a wrong password, so the fallback needs a new one.
    private func refused(_ refusal: MemberRefusal, on loop: any EventLoop, _ limits: Limits) {
        guard refusal == CallingMember.wrongPassword, fallback == nil,
            let exchange = security.sasl?.callWithFallback()
        else { return fail(refusal.reason) }
        fallback = exchange
        channel = nil
        failures = []
        start(on: loop, within: limits, keepAlive: keepAlive)
    }

    private func fail(_ reason: String) {
        channel?.close(promise: nil)
        end(.failure(Failure(description: reason, wasConnected: channel != nil)))
    }

    private func end(_ result: Result<any Channel, Failure>) {
        channel = nil
        guard let finished else { return }
        self.finished = nil
        finished(result)
    }
}
