import AviaryWire

/// What closing each connection would free.
struct MemoryHolders: Sendable {
    struct Holder: Sendable {
        let slot: UInt32
        let session: SessionID
        let timeoutMilliseconds: Int32
        let watchBytes: Int
        /// Its buffers, its socket and itself, without its watches.
        let ownBytes: Int
    }

    var open: [Holder] = []
    /// The watches of the connections that are already being closed.
    var leavingBytes = 0
}

extension ConnectionTable {
    func memoryHolders(_ watches: WatchMemory, _ sockets: SocketUse) -> MemoryHolders {
        var socketBytes = [Int](repeating: 0, count: slots.count)
        for queues in sockets.queues {
            // The sockets are measured outside the core's lock, so a connection may have gone since.
            guard let id = queues.connection, contains(id) else { continue }
            socketBytes[Int(id.slot)] = queues.input + queues.output
        }

        var holders = MemoryHolders()
        for slot in 0..<UInt32(slots.count) {
            guard self[slot].exists, self[slot].phase != .closing else {
                holders.leavingBytes += watches[slot]
                continue
            }
            let queuedBytes = self[slot].flow.buffers.usage.total + socketBytes[Int(slot)]
            holders.open.append(
                MemoryHolders.Holder(
                    slot: slot, session: self[slot].session,
                    timeoutMilliseconds: self[slot].timeoutMilliseconds, watchBytes: watches[slot],
                    ownBytes: fixedBytes(of: slot) + queuedBytes))
        }
        return holders
    }
}
