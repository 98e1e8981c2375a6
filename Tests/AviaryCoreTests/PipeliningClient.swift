import AviaryWire
import NIOCore

@testable import AviaryCore

/// A client of `FlowSimulation`. It sends pipelines of reads and writes to a node of its own, and
/// checks each reply and event.
final class PipeliningClient {
    enum Habit: Equatable {
        /// Sends one small write at a time, to the node that the others watch.
        case quiet
        case reads(bytesPerStep: Int)
        /// Reads nothing for this long after it has begun a pipeline, but goes on pinging.
        case stalls(milliseconds: Int64)
        /// Reads only when it has nothing left to send, as kazoo does.
        case sendsBeforeReading
        /// Sends nothing after its first pipeline. It is frozen if it does not read either.
        case fallsSilent(bytesPerStep: Int)
    }

    private struct Request {
        let xid: Int32
        let byteCount: Int
        /// The value that a read must return; nil for a write.
        let value: ByteBuffer?
    }

    static let maximumValueBytes = 10_000
    private static let pingMilliseconds: Int64 = 1000

    let habit: Habit
    let socket: SimulatedSocket
    let session: SessionID
    /// The indices of the tenants that pay for this client.
    let tenants: [Int]
    private let path: String
    private let frames: TestClient
    private var random: SeededRandom
    private var (unsent, received, value) = (ByteBuffer(), ByteBuffer(), ByteBuffer())
    private var unanswered: [Request] = []
    private var (xid, lastZxid, sentAt) = (Int32(0), Zxid.zero, Int64(0))
    private(set) var pipelineBegunAt: Int64?
    private(set) var readAt: Int64 = 0
    private(set) var eventCount = 0
    /// The answered requests, and their bytes with those of their replies.
    private(set) var traffic = (requests: 0, bytes: 0)

    init(_ habit: Habit, _ client: TestClient, path: String, tenants: [Int], seed: UInt64) {
        (self.habit, self.path, self.tenants, frames) = (habit, path, tenants, client)
        socket = SimulatedSocket(client.id, of: client.harness)
        session = client.harness.core.connections[client.id.slot].session
        random = SeededRandom(seed: seed)
    }

    var isIdle: Bool { unanswered.isEmpty }
    var isSilent: Bool { if case .fallsSilent = habit { pipelineBegunAt != nil } else { false } }

    // MARK: Sending

    /// Queues a new pipeline or a ping, if one is due.
    func plan(at time: Int64, mayBegin: Bool) {
        if isSilent { return }
        if mayBegin, isIdle, random.below(8) == 0 {
            queuePipeline()
            (pipelineBegunAt, sentAt) = (time, time)
        } else if time - sentAt >= Self.pingMilliseconds {
            unsent.writeImmutableBuffer(frames.frame(.ping, xid: SpecialXid.ping))
            sentAt = time
        }
    }

    func send() {
        if unsent.readableBytes == 0 { return }
        socket.write(&unsent)
        if unsent.readableBytes == 0 { unsent = ByteBuffer() }
    }

    private func queuePipeline() {
        if habit == .quiet { return queueWrite(byteCount: 1) }
        if habit == .sendsBeforeReading {
            // The writes fit only if the server reads ahead while its replies are unread.
            queueWrite(byteCount: Self.maximumValueBytes)
            for _ in 0..<10 { queueRead() }
            for _ in 0..<8 + random.below(5) { queueWrite(byteCount: Self.maximumValueBytes) }
            return
        }
        for _ in 0...random.below(3) {
            queueWrite(byteCount: random.below(4) == 0 ? 10 : random.below(Self.maximumValueBytes))
            for _ in 0..<random.below(25) { queueRead() }
        }
    }

    private func queueWrite(byteCount: Int) {
        value = ByteBuffer(repeating: UInt8(truncatingIfNeeded: xid), count: byteCount)
        queue(.setData, expecting: nil) { body in
            body.writeText(path)
            body.writeInteger(Int32(byteCount))
            body.writeImmutableBuffer(value)
            body.writeInteger(Int32(-1))
        }
    }

    private func queueRead() {
        queue(.getData, expecting: value) { $0.writeRead(path, watch: false) }
    }

    private func queue(
        _ code: OpCode, expecting value: ByteBuffer?, _ body: (inout ByteBuffer) -> Void
    ) {
        xid += 1
        let byteCount = unsent.writeImmutableBuffer(frames.frame(code, xid: xid, body))
        unanswered.append(Request(xid: xid, byteCount: byteCount, value: value))
    }

    // MARK: Reading

    /// - Parameter changes: the zxids of the writes to the watched node.
    func read(at time: Int64, changes: [Zxid]) throws(FlowSimulation.Violation) {
        let bytes = socket.read(upTo: appetite(at: time))
        if bytes.readableBytes == 0 { return }
        readAt = time
        received.writeImmutableBuffer(bytes)
        while let frame = received.readLengthPrefixedSlice(as: Int32.self) {
            try check(frame, changes)
        }
        received.discardReadBytes()
    }

    private func appetite(at time: Int64) -> Int {
        switch habit {
        case .quiet: .max
        case .reads(let bytes), .fallsSilent(let bytes): bytes
        case .stalls(let milliseconds): time - (pipelineBegunAt ?? 0) < milliseconds ? 0 : .max
        case .sendsBeforeReading: unsent.readableBytes > 0 ? 0 : .max
        }
    }

    private func check(_ frame: ByteBuffer, _ changes: [Zxid]) throws(FlowSimulation.Violation) {
        var body = frame
        guard let (xid, raw, error) = body.readMultipleIntegers(as: (Int32, Int64, Int32).self),
            error == 0, Zxid(raw) >= lastZxid
        else { throw .wrongReply(habit) }
        lastZxid = Zxid(raw)
        let nextChange = habit == .quiet ? nil : changes.dropFirst(eventCount).first
        if xid == SpecialXid.notification {
            guard lastZxid == nextChange else { throw .eventOutOfOrder(habit) }
            eventCount += 1
            return
        }
        if let nextChange, nextChange <= lastZxid { throw .eventOutOfOrder(habit) }
        if xid == SpecialXid.ping { return }
        guard unanswered.first?.xid == xid else { throw .replyOutOfOrder(habit, xid: xid) }
        let request = unanswered.removeFirst()
        if let value = request.value, body.readLengthPrefixedSlice(as: Int32.self) != value {
            throw .wrongReply(habit)
        }
        guard body.readableBytes == Stat.byteCount else { throw .wrongReply(habit) }
        // The server counts the length prefix of a reply, but not that of a request.
        traffic = (traffic.requests + 1, traffic.bytes + request.byteCount + frame.readableBytes)
    }
}
