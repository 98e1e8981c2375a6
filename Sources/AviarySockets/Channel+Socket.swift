package import NIOCore

extension Channel {
    /// Calls `body` with the channel's socket. Call on the event loop.
    ///
    /// NIO's `withUnsafeTransportIfAvailable` casts to a protocol with a type argument. Swift does
    /// not cache such a cast, which takes over 10,000 instructions each time. NIO's socket channels
    /// are their own cores, so a cached cast to the plain protocol reaches the same socket.
    ///
    /// - Returns: nil if the channel is not backed by a socket.
    /// - Throws: if the socket is closed.
    package func withSocket<Result>(_ body: (NIOBSDSocket.Handle) -> Result) throws -> Result? {
        try (self as? any NIOTransportAccessibleChannelCore)?.withSocketTransport(body)
    }
}

extension NIOTransportAccessibleChannelCore {
    fileprivate func withSocketTransport<Result>(
        _ body: (NIOBSDSocket.Handle) -> Result
    ) throws -> Result? {
        try withUnsafeTransport { ($0 as? NIOBSDSocket.Handle).map(body) }
    }
}
