import AviaryCore
import AviarySystem

/// Adds up what the kernel holds for the sockets of the client and admin ports, and divides a budget
/// among them.
///
/// A cgroup's `sock` would be cheaper to read, but includes other processes. So each socket is asked, and
/// only from the time that it moves data until its queues are empty.
struct SocketLedger: Sendable {
    private struct Entry: Sendable {
        let socket: KernelSocket
        var connection: ConnectionID?
        /// The server is not reading it, so input can arrive unnoticed.
        var isPaused = false
        /// The unacknowledged output, and since when; nil if there was a write since the last measurement.
        var backlog: (bytes: Int, since: Int64)?
    }

    /// Traffic is reported in batches of this size, so small requests seldom take the ledger's lock.
    static let batchBytes = 16 << 10
    /// One TLS record.
    private static let minimumUnsentBytes = 16 << 10
    /// Linux's initial receive buffer.
    private static let initialInputBytes = 128 << 10
    /// The size to which Linux grows a receive buffer, by default 6 MiB.
    private static let maximumInputBytes =
        (try? readTextFile("/proc/sys/net/ipv4/tcp_rmem"))?.split(whereSeparator: \.isWhitespace)
        .last
        .flatMap { Int($0) } ?? 6 << 20
    private static let stallMilliseconds: Int64 = 5000

    var openCount = 0
    /// What the receive buffers have grown by, or may. Idle ones count too, since input arrives unasked.
    private var inputGrowthBytes = 0
    private(set) var use = SocketUse()
    private var limitBytes = Int.max
    private var outputBytes = 0
    private var unmeasuredBytes = 0
    private var entries: [ObjectIdentifier: Entry] = [:]

    /// Output has a sixteenth of the memory limit, and a socket may take an eighth of what is left of that.
    /// It is a power of two, so that it seldom changes.
    var unsentLimitBytes: Int {
        let bytes = max(Self.minimumUnsentBytes, (limitBytes / 16 - outputBytes) / 8)
        return 1 << (Int.bitWidth - 1 - bytes.leadingZeroBitCount)
    }

    /// Whether a receive buffer may grow, within a sixteenth of the memory limit for all. One read can
    /// grow it tenfold, so it is charged for the maximum until `settleInput`.
    mutating func reserveInput(_ charge: inout Int) -> Bool {
        let moreBytes = Self.maximumInputBytes - Self.initialInputBytes - charge
        guard inputGrowthBytes + moreBytes <= limitBytes / 16 else { return false }
        settleInput(&charge, bufferBytes: Self.maximumInputBytes)
        return true
    }

    mutating func settleInput(_ charge: inout Int, bufferBytes: Int) {
        inputGrowthBytes -= exchange(&charge, with: max(0, bufferBytes - Self.initialInputBytes))
        inputGrowthBytes += charge
    }

    /// Notes the bytes that a socket has moved.
    ///
    /// - Returns: whether the memory is to be measured now, as the sockets may have grown by 1/64 of the limit.
    mutating func note(
        _ moved: (read: Int, written: Int), on socket: KernelSocket, key: ObjectIdentifier,
        of connection: ConnectionID?, isPaused: Bool
    ) -> Bool {
        let backlog = moved.written > 0 ? nil : entries[key]?.backlog
        entries[key] = Entry(
            socket: socket, connection: connection, isPaused: isPaused, backlog: backlog)
        unmeasuredBytes += moved.read + moved.written
        guard unmeasuredBytes > limitBytes / 64 else { return false }
        unmeasuredBytes = 0
        return true
    }

    mutating func remove(_ key: ObjectIdentifier) {
        entries[key] = nil
        entries.releaseSpareCapacity()
    }

    /// - Parameter time: monotonic milliseconds.
    mutating func measure(limitBytes: Int, at time: Int64) -> SocketUse {
        var (all, idle) = ([SocketUse.Queues](), [ObjectIdentifier]())
        var index = entries.startIndex
        while index != entries.endIndex {
            let queues = Self.measure(&entries.values[index], at: time)
            if queues.input + queues.output > 0 {
                all.append(queues)
            } else if !entries.values[index].isPaused {
                idle.append(entries.keys[index])
            }
            entries.formIndex(after: &index)
        }
        for key in idle { remove(key) }
        (self.limitBytes, unmeasuredBytes) = (limitBytes, 0)
        outputBytes = all.reduce(0) { $0 + $1.output }
        use = SocketUse(socketCount: openCount, queues: all)
        return use
    }

    private static func measure(_ entry: inout Entry, at time: Int64) -> SocketUse.Queues {
        var queues = SocketUse.Queues(of: entry.connection)
        (queues.input, queues.output, _) = entry.socket.memory
        let bytes = queues.output > 0 ? entry.socket.unacknowledgedBytes : 0
        // Up to a batch may have been written unreported, so a shorter queue says nothing about progress.
        if let backlog = entry.backlog, backlog.bytes > batchBytes, bytes >= backlog.bytes {
            queues.isStalled = time - backlog.since >= stallMilliseconds
        } else {
            entry.backlog = (bytes, time)
        }
        return queues
    }
}
