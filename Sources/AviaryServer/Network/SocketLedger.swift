import AviaryCore
import AviarySystem

/// Adds up what the kernel holds for the sockets of the client and admin ports.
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
        var loss = InputLoss()
    }

    /// Traffic is reported in batches of this size, so small requests seldom take the ledger's lock.
    static let batchBytes = 16 << 10
    private static let stallMilliseconds: Int64 = 5000

    var openCount = 0
    var unsentBudget = UnsentBudget()
    var receiveBudget = ReceiveBudget()
    private(set) var use = SocketUse()
    private var entries: [ObjectIdentifier: Entry] = [:]

    /// Notes the bytes that a socket has moved.
    ///
    /// - Returns: whether the memory is to be measured now.
    mutating func note(
        _ moved: (read: Int, written: Int), on socket: KernelSocket, key: ObjectIdentifier,
        of connection: ConnectionID?, isPaused: Bool
    ) -> Bool {
        var entry = entries[key] ?? Entry(socket: socket)
        (entry.connection, entry.isPaused) = (connection, isPaused)
        if moved.written > 0 { entry.backlog = nil }
        entries[key] = entry
        return unsentBudget.noteTraffic(byteCount: moved.read + moved.written)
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
            let hadLoss = entries.values[index].loss.isPending
            let queues = Self.measure(&entries.values[index], at: time)
            if queues.input + queues.output > 0 || queues.hasDroppedInput || hadLoss {
                all.append(queues)
            } else if !entries.values[index].isPaused {
                idle.append(entries.keys[index])
            }
            entries.formIndex(after: &index)
        }
        for key in idle { remove(key) }
        use = SocketUse(socketCount: openCount, queues: all)
        unsentBudget.record(use, limitBytes: limitBytes)
        return use
    }

    private static func measure(_ entry: inout Entry, at time: Int64) -> SocketUse.Queues {
        var queues = SocketUse.Queues(of: entry.connection)
        (queues.input, queues.output, _) = entry.socket.memory
        // Only a socket that is not being read fills up.
        if entry.isPaused || entry.loss.isPending { entry.loss.note(entry.socket.arrivals) }
        queues.hasDroppedInput = entry.loss.isPending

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
