import Glibc

/// A port that stays free for one server, even while that server is down.
///
/// A bound socket that does not listen holds the port. The kernel then assigns it to no other
/// process or outgoing connection, but lets a listener with `SO_REUSEADDR` bind it.
package final class ReservedPort: Sendable {
    package let number: Int
    private let descriptor: CInt

    package init() throws(Errno) {
        let descriptor = socket(AF_INET, CInt(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        var length = socklen_t(MemoryLayout<sockaddr_in>.size)
        let isBound = unsafe withUnsafeMutablePointer(to: &address) { pointer in
            unsafe pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                unsafe descriptor >= 0 && bind(descriptor, $0, length) == 0
                    && getsockname(descriptor, $0, &length) == 0
            }
        }
        var enabled: CInt = 1
        let size = socklen_t(MemoryLayout<CInt>.size)
        guard isBound, unsafe setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &enabled, size) == 0
        else {
            let error = Errno.current
            close(descriptor)
            throw error
        }
        self.descriptor = descriptor
        number = Int(UInt16(bigEndian: address.sin_port))
    }

    deinit { close(descriptor) }
}
