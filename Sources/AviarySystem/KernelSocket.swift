import Glibc
package import NIOCore

/// Measures and limits the kernel's queues of a socket. A kernel that lacks an option reports zeros,
/// and keeps its own limits.
package struct KernelSocket: Sendable {
    /// `SO_MEMINFO` and `SO_BUF_LOCK`, of Linux 4.12 and 5.15, which older headers lack.
    private static let (memoryInfo, bufferLock): (CInt, CInt) = (55, 72)
    private static let receiveBufferLock = 2

    private let descriptor: NIOBSDSocket.Handle

    package init(_ descriptor: NIOBSDSocket.Handle) { self.descriptor = descriptor }

    /// The memory of both queues, and the size to which the input may grow, in bytes.
    package var memory: (input: Int, output: Int, inputLimit: Int) {
        let zero: UInt32 = 0
        var info = (
            received: zero, receiveLimit: zero, sending: zero, sendLimit: zero, reserved: zero,
            queued: zero
        )
        var length = socklen_t(MemoryLayout.size(ofValue: info))
        unsafe getsockopt(descriptor, SOL_SOCKET, Self.memoryInfo, &info, &length)
        // TCP counts its output in `queued`, and a Unix socket in `sending`.
        return (Int(info.received), Int(max(info.queued, info.sending)), Int(info.receiveLimit))
    }

    package var unacknowledgedBytes: Int {
        var count: CInt = 0
        _ = unsafe ioctl(descriptor, UInt(TIOCOUTQ), &count)
        return Int(count)
    }

    /// Limits the output that waits to be sent. Unlike a smaller send buffer, this leaves the data in
    /// flight alone, and so the throughput of a long link.
    package func limitUnsent(to byteCount: Int) {
        set(CInt(IPPROTO_TCP), TCP_NOTSENT_LOWAT, to: byteCount)
    }

    /// On a listener, gives the sockets that it accepts a receive buffer of this size. Shrinking them
    /// later would drop data that the peer was already invited to send.
    package func limitAcceptedInput(to byteCount: Int) {
        // A listener whose buffer stays locked turns window scaling off, and old kernels cannot unlock it.
        guard set(SOL_SOCKET, Self.bufferLock, to: 0) else { return }
        set(SOL_SOCKET, SO_RCVBUF, to: byteCount / 2)
        set(SOL_SOCKET, Self.bufferLock, to: 0)
    }

    /// Sets the size of the receive buffer, and stops its growth.
    package func resizeInput(to byteCount: Int) {
        guard set(SOL_SOCKET, Self.bufferLock, to: Self.receiveBufferLock) else { return }
        // The kernel doubles the size, and does not always adjust the largest window to it.
        set(SOL_SOCKET, SO_RCVBUF, to: byteCount / 2)
        set(CInt(IPPROTO_TCP), TCP_WINDOW_CLAMP, to: byteCount)
    }

    /// Stops or resumes the growth of the receive buffer.
    package func setInput(isFrozen: Bool) {
        set(SOL_SOCKET, Self.bufferLock, to: isFrozen ? Self.receiveBufferLock : 0)
    }

    /// - Returns: whether the kernel has the option.
    @discardableResult
    private func set(_ level: CInt, _ name: CInt, to value: Int) -> Bool {
        var value = CInt(clamping: value)
        let length = socklen_t(MemoryLayout<CInt>.size)
        return unsafe setsockopt(descriptor, level, name, &value, length) == 0
    }
}
