#if canImport(Darwin)
    import Darwin
#elseif canImport(Musl)
    import Musl
#else
    import Glibc
#endif

/// Classifies the errno of a failed connection attempt.
package enum ConnectionErrno {
    /// Nothing is listening on the port or Unix socket.
    package static func isRefusal(_ code: CInt) -> Bool { code == ECONNREFUSED || code == ENOENT }

    package static func isSilence(_ code: CInt) -> Bool { code == ETIMEDOUT }

    /// The server accepted the connection and reset it.
    package static func isReset(_ code: CInt) -> Bool { code == ECONNRESET || code == EPIPE }

    /// The system's error message.
    package static func text(_ code: CInt) -> String { unsafe String(cString: strerror(code)) }
}
