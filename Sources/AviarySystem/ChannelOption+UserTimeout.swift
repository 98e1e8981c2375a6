import Glibc
package import NIOCore

extension ChannelOption where Self == ChannelOptions.Types.SocketOption {
    /// Fails a connection whose data, or SYN, stays unacknowledged for this many milliseconds. Otherwise TCP's
    /// backoff keeps a link silent for up to two minutes after a partition has healed.
    package static var userTimeout: Self {
        .tcpOption(NIOBSDSocket.Option(rawValue: TCP_USER_TIMEOUT))
    }
}
