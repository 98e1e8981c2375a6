package import NIOCore

#if canImport(Darwin)
    import Darwin
#elseif canImport(Musl)
    import Musl
#else
    import Glibc
#endif

/// Sends on a channel's socket without its pipeline and write queue, which cost a small reply a
/// tenth of its CPU time. Use it on the event loop, and only while the channel has nothing queued.
package struct DirectSender {
    private let channel: any Channel
    private let socket: NIOBSDSocket.Handle

    /// Fails if the channel is not backed by a socket.
    package init?(_ channel: any Channel) {
        guard let socket = try? channel.withSocket({ $0 }) else { return nil }
        (self.channel, self.socket) = (channel, socket)
    }

    /// - Returns: how many bytes the socket has taken. After an error that is 0, and the channel's
    ///   own write will report it.
    package func write(_ bytes: ByteBuffer) -> Int {
        // A closed channel's descriptor may belong to another file by now.
        guard channel.isActive else { return 0 }
        return unsafe bytes.withUnsafeReadableBytes {
            max(0, unsafe send(socket, $0.baseAddress, $0.count, CInt(MSG_NOSIGNAL)))
        }
    }
}
