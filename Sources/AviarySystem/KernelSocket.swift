import Glibc
package import NIOCore

/// Measures and limits the kernel's queues of a socket. A kernel that lacks an option reports zeros,
/// and keeps its own limits.
package struct KernelSocket: Sendable {
    /// `SO_MEMINFO` and `SO_BUF_LOCK`, of Linux 4.12 and 5.15, which older headers lack.
    private static let (memoryInfo, bufferLock): (CInt, CInt) = (55, 72)
    private static let receiveBufferLock = 2
    /// What `SO_RCVBUF` can set under the smallest usual `net.core.rmem_max`.
    private static let settableBytes = 256 << 10

    private let descriptor: NIOBSDSocket.Handle

    package init(_ descriptor: NIOBSDSocket.Handle) { self.descriptor = descriptor }

    /// The memory of both queues and the size of the receive buffer, in bytes.
    package var memory: (input: Int, output: Int, inputLimit: Int) {
        // The order of `SK_MEMINFO_*`. TCP counts its output as queued, and a Unix socket as being sent.
        let (received, receiveLimit, sending, queued) = (0, 1, 2, 5)
        let info: InlineArray<6, UInt32> = get(SOL_SOCKET, Self.memoryInfo)
        return (
            Int(info[received]), Int(max(info[queued], info[sending])), Int(info[receiveLimit])
        )
    }

    /// The segments with data that have arrived, also dropped ones, and the bytes that were accepted.
    package var arrivals: (segments: UInt32, acceptedBytes: UInt32) {
        // The places of `tcpi_data_segs_in`, and of the low half of `tcpi_bytes_received`.
        let (segments, accepted) = (38, 32)
        let info: InlineArray<39, UInt32> = get(CInt(IPPROTO_TCP), TCP_INFO)
        return (info[segments], info[accepted])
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

    // MARK: The receive buffer

    /// Whether the kernel lets a server size its receive buffers. Otherwise they are left to its own tuning.
    /// Sandboxes accept options that they ignore, so only the effect on a real socket counts.
    package static let controlsInput: Bool = {
        let descriptor = socket(AF_INET, CInt(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        defer { close(descriptor) }

        let probe = KernelSocket(descriptor)
        let smallBytes = probe.setInput(to: 8 << 10)
        let largeBytes = probe.raiseInput(toHold: smallBytes)
        let lock: InlineArray<1, UInt32> = probe.get(SOL_SOCKET, bufferLock)
        return smallBytes == 8 << 10 && largeBytes > smallBytes && lock[0] == receiveBufferLock
    }()

    /// The shortest round trip so far; nil unless this is TCP.
    package var roundTripMicroseconds: Int? {
        // The places of `tcpi_rtt` and `tcpi_min_rtt`. The second is missing from glibc's structure.
        let (smoothed, minimum) = (17, 37)
        let info: InlineArray<38, UInt32> = get(CInt(IPPROTO_TCP), TCP_INFO)
        return info[minimum] > 0 ? Int(min(info[smoothed], info[minimum])) : nil
    }

    /// On a listener, gives the sockets that it accepts a receive buffer of this size. Shrinking them
    /// later would drop data that the peer was already invited to send.
    package func limitAcceptedInput(to byteCount: Int) {
        guard Self.controlsInput else { return }
        set(SOL_SOCKET, SO_RCVBUF, to: byteCount / 2)
        // A listener whose buffer stays locked turns window scaling off.
        set(SOL_SOCKET, Self.bufferLock, to: 0)
    }

    /// Stops the kernel from growing the receive buffer.
    package func freezeInput() {
        if Self.controlsInput { set(SOL_SOCKET, Self.bufferLock, to: Self.receiveBufferLock) }
    }

    /// Sets the size of the receive buffer, up to the maximum of `net.ipv4.tcp_rmem`.
    ///
    /// - Returns: the size that the kernel reports.
    package func resizeInput(to byteCount: Int) -> Int {
        if byteCount <= Self.settableBytes { return setInput(to: byteCount) }

        // The kernel adds an overhead that depends on the packets, and is usually at most as much again.
        // The first call shows how much it is, so that the second can fill the rest.
        let first = raiseInput(toHold: byteCount / 2)
        guard (1..<byteCount).contains(first) else { return first }
        return raiseInput(toHold: byteCount / 2 * byteCount / first)
    }

    private func setInput(to byteCount: Int) -> Int {
        // The kernel doubles the size and locks it, but does not always adjust the largest window to it.
        set(SOL_SOCKET, SO_RCVBUF, to: byteCount / 2)
        set(CInt(IPPROTO_TCP), TCP_WINDOW_CLAMP, to: byteCount)
        return memory.inputLimit
    }

    /// Grows the buffer beyond `net.core.rmem_max`, which caps `SO_RCVBUF`: for a low-water mark, Linux
    /// makes room in a buffer that is not locked, and keeps it when the mark goes.
    private func raiseInput(toHold byteCount: Int) -> Int {
        set(SOL_SOCKET, Self.bufferLock, to: 0)
        set(SOL_SOCKET, SO_RCVLOWAT, to: byteCount)
        set(SOL_SOCKET, SO_RCVLOWAT, to: 1)
        set(SOL_SOCKET, Self.bufferLock, to: Self.receiveBufferLock)
        return memory.inputLimit
    }

    // MARK: Options

    /// - Returns: zeros for whatever the kernel does not report.
    private func get<let count: Int>(_ level: CInt, _ name: CInt) -> InlineArray<count, UInt32> {
        var words = InlineArray<count, UInt32>(repeating: 0)
        var length = socklen_t(MemoryLayout.size(ofValue: words))
        unsafe withUnsafeMutableBytes(of: &words) {
            _ = unsafe getsockopt(descriptor, level, name, $0.baseAddress, &length)
        }
        return words
    }

    private func set(_ level: CInt, _ name: CInt, to value: Int) {
        var value = CInt(clamping: value)
        let length = socklen_t(MemoryLayout<CInt>.size)
        unsafe setsockopt(descriptor, level, name, &value, length)
    }
}
