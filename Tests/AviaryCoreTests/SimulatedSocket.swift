import NIOCore

@testable import AviaryCore

/// A client's socket with small kernel buffers, and the driver at the server's end of it.
final class SimulatedSocket {
    /// What the kernel buffers in each direction.
    private static let kernelBytes = 8000
    /// The socket is unwritable while the driver holds more output than this.
    private static let highWaterBytes = 4000

    let id: ConnectionID
    private let harness: CoreHarness
    private var inbound = ByteBuffer()
    /// Output that the client has not read. The kernel holds its beginning, and the driver the rest.
    private var outbound = ByteBuffer()
    private var next = Outbox.Next.read
    private var readLimit = BufferFloor.inputBytes
    private var (isBlocked, hasProgressed) = (false, false)
    /// When the server last had reason to believe that the client is alive.
    private(set) var heardAt: Int64
    /// Why and when the server closed the connection.
    private(set) var closed: (end: ConnectionEnd?, at: Int64)?

    init(_ id: ConnectionID, of harness: CoreHarness) {
        (self.id, self.harness, heardAt) = (id, harness, harness.now.monotonicMilliseconds)
    }

    var unsentBytes: Int { max(0, outbound.readableBytes - Self.kernelBytes) }
    var readAheadBytes: Int { max(0, inputBytes - BufferFloor.inputBytes) }
    private var inputBytes: Int {
        closed == nil ? harness.core.connections[id.slot].flow.input.byteCount : 0
    }
    var isWritable: Bool { unsentBytes <= Self.highWaterBytes }
    private var time: Int64 { harness.now.monotonicMilliseconds }

    // MARK: The client's end

    /// Moves as many bytes into the socket as fit.
    func write(_ bytes: inout ByteBuffer) {
        let count = min(bytes.readableBytes, Self.kernelBytes - inbound.readableBytes)
        inbound.writeImmutableBuffer(bytes.readSlice(length: count) ?? ByteBuffer())
    }

    func read(upTo limit: Int) -> ByteBuffer {
        let bytes = outbound.readSlice(length: min(limit, outbound.readableBytes)) ?? ByteBuffer()
        if bytes.readableBytes > 0 { hasProgressed = true }
        if outbound.readableBytes == 0 { outbound = ByteBuffer() }
        return bytes
    }

    // MARK: The server's end

    /// One pass of the event loop.
    func poll() {
        if closed != nil { return }
        if isBlocked, isWritable { report() }
        var bytes = inbound.readSlice(length: min(readLimit, inbound.readableBytes)) ?? ByteBuffer()
        if inbound.readableBytes == 0 { inbound = ByteBuffer() }
        guard closed == nil, bytes.readableBytes > 0 || next == .takeMore && isWritable else {
            return
        }
        if bytes.readableBytes > 0 || readLimit == 0 { heardAt = time }
        harness.core.receive(
            &bytes, on: id, takesTurn: isWritable, at: harness.now, into: &harness.effects)
        takeOutbox()
    }

    /// The core has listed the connection.
    func wake() {
        guard harness.core.isListed(id) else { return }
        if isBlocked { report() } else { takeOutbox() }
    }

    private func takeOutbox() {
        let outbox = harness.core.takeOutbox(of: id, at: harness.now)
        (next, readLimit) = (outbox.next, outbox.readLimit)
        outbound.writeImmutableBuffer(outbox.bytes)
        if next == .close {
            let former = harness.core.disconnect(id, byClient: false, into: &harness.effects)
            (closed, outbound) = ((former?.end, time), ByteBuffer())
        } else if !isWritable, !isBlocked {
            report()
        }
    }

    private func report() {
        isBlocked = !isWritable
        let report = BacklogReport(
            unsentBytes: isBlocked ? unsentBytes : 0,
            hasProgressed: exchange(&hasProgressed, with: false))
        harness.core.report(report, of: id, at: harness.now, into: &harness.effects)
        takeOutbox()
    }
}
