import AviarySockets
package import NIOCore
import NIOPosix

/// The functions with which the client resolves hosts and opens connections.
package struct Transport: Sendable {
    /// Opens a connection on the event loop, with auto-read disabled.
    package var connect:
        @Sendable (Host, any EventLoop, _ limit: TimeAmount) -> EventLoopFuture<any Channel>
    /// Performs the TLS handshake on a new connection before anything is read. The host is the one
    /// named in the connect string. Nil for plaintext.
    package var secure:
        (@Sendable (any Channel, Host, _ limit: TimeAmount) -> EventLoopFuture<Void>)?
    /// Resolves a host name to IP addresses; empty if the host is not a name.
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

    /// Runs the blocking system resolver on a thread pool.
    @Sendable
    package static func resolve(
        _ host: Host, on loop: any EventLoop
    ) -> EventLoopFuture<[String]> {
        // An IPv6 address with a zone, such as fe80::1%eth0, needs no lookup either, although NIO
        // cannot parse it as an address.
        if host.isSocket || host.address != nil || host.name.contains("%") {
            return loop.makeSucceededFuture([])
        }
        return NIOThreadPool.singleton.runIfActive(eventLoop: loop) {
            try SocketAddress.all(ofHost: host.name, port: host.port).compactMap(\.ipAddress)
        }
    }
}

extension Host {
    /// The socket address, if the host is an IP address; nil if the name must be resolved.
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
