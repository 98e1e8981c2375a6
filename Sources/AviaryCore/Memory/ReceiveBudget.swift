/// Decides how far the receive buffers of the client and admin ports grow beyond their floors.
///
/// The kernel can fill them all while the server is not running, so their sizes count, and not their
/// contents. Decision 0038 has the rules.
package struct ReceiveBudget: Sendable {
    /// What a measurement leaves for receive buffers.
    package struct Room: Sendable {
        let thresholds: MemoryThresholds
        /// The memory that is free while every socket's floor is full. It may be negative.
        let byteCount: Int
    }

    /// Sets a socket's size, and returns the size that the kernel reports.
    package typealias Resize = (Int) -> Int

    package var room = Room(thresholds: MemoryThresholds(limit: 0), byteCount: 0)
    /// How often a buffer was not allowed to grow, or had to shrink.
    package private(set) var limitedCount = 0
    /// What local sockets have grown by. They keep it until they close.
    private(set) var keptBytes = 0
    /// What the other sockets have grown by.
    private(set) var lentBytes = 0

    package init() {}

    /// The tree may yet fill the room, so this has to fit the headroom.
    private var keptLimitBytes: Int {
        let share = room.thresholds.socketShare
        return min(2 * share, max(share, room.byteCount / 2))
    }

    /// However full the memory is, a few distant clients can upload.
    private var smallestLoanBytes: Int { room.thresholds.socketShare / 2 }
    /// Half of the room is for the pool of buffers, and lets the tree grow before anything shrinks.
    private var lentLimitBytes: Int { max(smallestLoanBytes, room.byteCount / 2 - keptBytes) }
    /// The last quarter is for distant uploaders, which take turns.
    private var lastingLimitBytes: Int { lentLimitBytes / 4 * 3 }

    /// Whether the memory could no longer hold what has been lent.
    private var isOverdrawn: Bool { lentBytes > max(smallestLoanBytes, room.byteCount - keptBytes) }

    /// Gives a buffer its next size, if there is room. A refusal takes nothing from anybody else.
    package mutating func grow(_ buffer: inout ReceiveBuffer, _ resize: Resize) {
        let step = buffer.nextBytes - buffer.byteCount
        precondition(step > 0, "only a buffer that can grow asks to")

        // A large step leaves room for several more, so that one client cannot take it all.
        let fits =
            switch buffer.kind {
            case .local: keptBytes + step <= keptLimitBytes
            case .remote:
                lentBytes + step <= lastingLimitBytes && lentBytes + 4 * step <= lentLimitBytes
            case .distantUploader: lentBytes + 4 * step <= lentLimitBytes
            }
        guard fits else {
            limitedCount += 1
            return buffer.noteRefusal()
        }
        set(&buffer, to: buffer.nextBytes, resize)
    }

    /// Takes a loan back if the memory is needed for something else. Call as the socket moves data.
    package mutating func reclaim(_ buffer: inout ReceiveBuffer, _ resize: Resize) {
        if buffer.isBorrowed, isOverdrawn { shrink(&buffer, resize) }
    }

    /// Like `reclaim`, but an idle distant uploader also makes way for others. Call regularly.
    ///
    /// - Parameter hasInput: the socket has unread bytes, so it is the server that has been idle.
    package mutating func review(_ buffer: inout ReceiveBuffer, hasInput: Bool, _ resize: Resize) {
        let isIdle = buffer.takeIdleness() && !hasInput
        let makesWay = isIdle && buffer.kind == .distantUploader && lentBytes > lastingLimitBytes
        if buffer.isBorrowed, makesWay || isOverdrawn { shrink(&buffer, resize) }
    }

    /// Call when a socket has closed.
    package mutating func release(_ buffer: ReceiveBuffer) {
        count(buffer.floorBytes - buffer.byteCount, for: buffer)
    }

    private mutating func shrink(_ buffer: inout ReceiveBuffer, _ resize: Resize) {
        precondition(buffer.kind != .local, "a local socket never shrinks")
        limitedCount += 1
        set(&buffer, to: buffer.floorBytes, resize)
    }

    private mutating func set(_ buffer: inout ReceiveBuffer, to byteCount: Int, _ resize: Resize) {
        // A socket that cannot be asked, such as one that has just closed, reports zero.
        let actualBytes = max(buffer.floorBytes, resize(byteCount))
        count(actualBytes - buffer.byteCount, for: buffer)
        buffer.noteResize(to: actualBytes, of: byteCount)
    }

    private mutating func count(_ byteCount: Int, for buffer: ReceiveBuffer) {
        if buffer.kind == .local { keptBytes += byteCount } else { lentBytes += byteCount }
        precondition(keptBytes >= 0 && lentBytes >= 0, "only what was granted is given back")
    }
}

extension ServerCore {
    /// What the last measurement has left for receive buffers.
    package var receiveRoom: ReceiveBudget.Room {
        let byteCount = connections.governor.measured.map {
            $0.lastingSpareBytes() - $0.use.sockets.socketCount * BufferFloor.socketBytes
        }
        return ReceiveBudget.Room(
            thresholds: memoryBudget.thresholds, byteCount: byteCount ?? memoryBudget.bufferBytes)
    }
}
