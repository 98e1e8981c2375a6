import AviarySockets
package import NIOCore
import NIOPosix

/// How connections are made.
package struct Transport: Sendable {
    /// A connection on the loop. Nothing is read from it before it is told to.
    package var connect:
        @Sendable (Host, any EventLoop, _ limit: TimeAmount) -> EventLoopFuture<any Channel>
    /// Encrypts a new connection to a host, as the connect string names it, before anything is read from it. Nil:
    /// nothing does.
    package var secure:
        (@Sendable (any Channel, Host, _ limit: TimeAmount) -> EventLoopFuture<Void>)?
    /// The addresses that a host's name has now, in numbers; none if it is not a name.
    package var lookUp: @Sendable (Host, any EventLoop) -> EventLoopFuture<[String]>

    package init(
        lookUp: @escaping @Sendable (Host, any EventLoop) -> EventLoopFuture<[String]> =
            Self.resolve,
        connect:
            @escaping @Sendable (Host, any EventLoop, _ limit: TimeAmount) ->
            EventLoopFuture<any Channel>
    ) {
        self.lookUp = lookUp
        self.connect = connect
    }

    /// Plain TCP, or a Unix socket.
    package static let tcp = Transport { host, loop, limit in
        let bootstrap = ClientBootstrap(group: loop)
            .connectTimeout(limit)
            .channelOption(.autoRead, value: false)
            .channelInitializer(keptFromChildren)
        if host.isSocket { return bootstrap.connect(unixDomainSocketPath: host.name) }
        let tcp =
            bootstrap
            .channelOption(.tcpOption(.tcp_nodelay), value: 1)
            .channelOption(.socketOption(.so_keepalive), value: 1)
        guard let address = host.address else {
            return tcp.connect(host: host.name, port: host.port)
        }
        return tcp.connect(to: address)
    }

    /// Asks the system, on a thread that may wait.
    @Sendable
    package static func resolve(
        _ host: Host, on loop: any EventLoop
    ) -> EventLoopFuture<[String]> {
        // An address with a zone, as in fe80::1%eth0, is not one that NIO knows, and no name either.
        if host.isSocket || host.address != nil || host.name.contains("%") {
            return loop.makeSucceededFuture([])
        }
        return NIOThreadPool.singleton.runIfActive(eventLoop: loop) {
            try SocketAddress.all(ofHost: host.name, port: host.port).compactMap(\.ipAddress)
        }
    }
}

extension Host {
    /// Nil if a name has to be looked up.
    fileprivate var address: SocketAddress? { try? SocketAddress(ipAddress: name, port: port) }
}

extension ConnectionFailure {
    package init(_ error: any Error) {
        switch error {
        case is UnknownHost: self = .unknownName
        case let error as NIOConnectionError:
            self = error.connectionErrors.first.map { Self($0.error) } ?? .unknownName
        case ChannelError.connectTimeout: self = .silent
        case ChannelError.ioOnClosedChannel, ChannelError.alreadyClosed: self = .closed
        case let error as IOError where ConnectionErrno.isReset(error.errnoCode): self = .closed
        case let error as IOError:
            let code = error.errnoCode
            self =
                ConnectionErrno.isRefusal(code)
                ? .refused
                : ConnectionErrno.isSilence(code)
                    ? .silent : .unreachable(ConnectionErrno.text(code))
        default:
            #if TLS
                if let failure = Self(ofTLS: error) {
                    self = failure
                    return
                }
            #endif
            self = .unreachable("\(error)")
        }
    }
}
