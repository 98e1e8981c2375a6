package import NIOCore

#if canImport(Darwin)
    import Darwin
#elseif canImport(Musl)
    import Musl
#else
    import Glibc
#endif

extension Channel {
    /// Sets close-on-exec, which NIO does not set. Child processes would otherwise keep the port
    /// bound or the connection open for as long as they run.
    ///
    /// Call on the channel's event loop. Does nothing if the channel is not backed by a socket.
    package func keepFromChildren() throws {
        _ = try withSocket { fcntl($0, F_SETFD, FD_CLOEXEC) }
    }
}

extension Channel {
    /// Closes at once with a TCP reset: data that was not sent yet is lost.
    package func closeWithReset() {
        resetOnClose().flatMap { self.pipeline.addHandler(SocketCloser(), position: .first) }
            .whenFailure { _ in self.close(promise: nil) }
    }

    /// The number of bytes in the kernel's send queue that the peer has not acknowledged; 0 if
    /// unknown. Call on the event loop.
    package var unacknowledgedByteCount: Int {
        var count: CInt = 0
        #if os(Linux)
            _ = try? withSocket { unsafe ioctl($0, UInt(TIOCOUTQ), &count) }
        #endif
        return Int(count)
    }

    /// The bytes written to a socket's channel that the peer has not acknowledged; nil for other
    /// channels. Call on the event loop.
    package var undeliveredByteCount: Int? {
        guard self is any SocketOptionProvider,
            let buffered = try? syncOptions?.getOption(.bufferedWritableBytes)
        else { return nil }
        return buffered + unacknowledgedByteCount
    }

    /// Makes every close send a TCP reset, including the implicit close when the process exits.
    @discardableResult
    package func resetOnClose() -> EventLoopFuture<Void> {
        (self as? any SocketOptionProvider)?.setSoLinger(linger(l_onoff: 1, l_linger: 0))
            ?? eventLoop.makeSucceededVoidFuture()
    }
}

/// Closes the socket directly, bypassing the TLS handler. That handler would keep sending its
/// backlog while it waits for a close_notify.
private final class SocketCloser: ChannelOutboundHandler, Sendable {
    typealias OutboundIn = ByteBuffer

    func handlerAdded(context: ChannelHandlerContext) { context.close(promise: nil) }
}

/// A channel initializer that calls `keepFromChildren`, for use with NIO's bootstraps.
@Sendable
package func keptFromChildren(_ channel: any Channel) -> EventLoopFuture<Void> {
    channel.eventLoop.makeCompletedFuture { try channel.keepFromChildren() }
}

/// An initializer for listening channels, whose ports must be free as soon as they close.
@Sendable
package func listenerKeptFromChildren(_ channel: any Channel) -> EventLoopFuture<Void> {
    channel.eventLoop.makeCompletedFuture {
        try channel.keepFromChildren()
        try channel.pipeline.syncOperations.addHandler(ListenerCloser())
    }
}

/// Stops listening before the close. A child process has a copy of the socket until it calls `exec`.
private final class ListenerCloser: ChannelOutboundHandler, Sendable {
    typealias OutboundIn = Never

    func close(context: ChannelHandlerContext, mode: CloseMode, promise: EventLoopPromise<Void>?) {
        _ = try? context.channel.withSocket { shutdown($0, CInt(SHUT_RDWR)) }
        context.close(mode: mode, promise: promise)
    }
}
