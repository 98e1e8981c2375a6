#if canImport(Darwin)
    import Darwin
#elseif canImport(Musl)
    import Musl
#else
    import Glibc
#endif

/// What the system's number for a connection that could not be made means.
package enum ConnectionErrno {
    /// Nobody listens: at the port, or at the path of a Unix socket.
    package static func isRefusal(_ code: CInt) -> Bool { code == ECONNREFUSED || code == ENOENT }

    package static func isSilence(_ code: CInt) -> Bool { code == ETIMEDOUT }

    /// The server accepted the connection and reset it.
    package static func isReset(_ code: CInt) -> Bool { code == ECONNRESET || code == EPIPE }

    /// In the system's words.
    package static func text(_ code: CInt) -> String { unsafe String(cString: strerror(code)) }
}
