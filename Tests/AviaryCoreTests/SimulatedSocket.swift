import NIOCore

@testable import AviaryCore

/// A client's socket with small kernel buffers, and the driver at the server's end of it. The driver
/// follows the rules of `ClientConnectionHandler`.
final class SimulatedSocket {
    /// What the kernel buffers in each direction.
    private static let kernelBytes = 8000
    /// The socket is unwritable while the driver holds more output than this.
    private static let highWaterBytes = 4000
    private static let probeMilliseconds: Int64 = 500

    let id: ConnectionID
    private let harness: CoreHarness
    private var inbound = ByteBuffer()
    /// Bytes that the driver has read, and the core has not consumed.
    private var pending = ByteBuffer()
    /// Output that the client has not read. The kernel holds its beginning, and the driver the rest.
    private var outbound = ByteBuffer()
    private var next = Outbox.Next.read
    private var readAheadLimit: Int? = BacklogReport.ownInputBytes
    private var probeAt = Int64.max
    private var (readsAhead, isCharged, hasUnseenInput) = (false, false, false)
    private var (hasNewInput, hasHeldRead, hasProgressed, wasWritable) = (false, false, false, true)
    /// When the driver last told the core that the client is alive.
    private(set) var heardAt: Int64
    /// Why and when the server closed the connection.
    private(set) var closed: (end: ConnectionEnd?, at: Int64)?

    init(_ id: ConnectionID, of harness: CoreHarness) {
        (self.id, self.harness, heardAt) = (id, harness, harness.now.monotonicMilliseconds)
    }

    var unsentBytes: Int { max(0, outbound.readableBytes - Self.kernelBytes) }
    var readAheadBytes: Int { max(0, pending.readableBytes - BacklogReport.ownInputBytes) }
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
        if isWritable, !wasWritable { takeOutbox() }
        if probeAt <= time { report() }
        if wantsInput { hasHeldRead = false }
        let isReading = closed == nil && !hasHeldRead && inbound.readableBytes > 0
        if isReading {
            if readAheadLimit != nil { pending.writeBuffer(&inbound) }
            (inbound, hasNewInput) = (ByteBuffer(), true)
        }
        if isReading, !isWritable || readsAhead {
            hasUnseenInput = true
            if next == .read { next = .takeMore }
            flush()
        } else if isReading || (next == .takeMore && isWritable) {
            takeTurn()
        }
        if isReading { hasHeldRead = !wantsInput }
    }

    /// The core has listed the connection.
    func wake() {
        guard harness.core.isListed(id) else { return }
        if isWritable || harness.core.discardsBacklog(id) { takeOutbox() } else { report() }
    }

    private var wantsInput: Bool {
        isWritable && !readsAhead ? next == .read : pending.readableBytes < readAheadLimit ?? .max
    }

    private func takeTurn() {
        let isAlive = exchange(&hasNewInput, with: false) || hasHeldRead
        if isAlive { heardAt = time }
        hasUnseenInput = false
        harness.core.receive(
            &pending, on: id, hasNewInput: isAlive, at: harness.now, into: &harness.effects)
        if pending.readableBytes == 0 { pending = ByteBuffer() }
        takeOutbox()
    }

    private func takeOutbox() {
        let outbox = harness.core.takeOutbox(of: id, at: harness.now)
        next = outbox.next == .read && hasUnseenInput ? .takeMore : outbox.next
        readsAhead = outbox.readsAhead
        outbound.writeImmutableBuffer(outbox.bytes)
        guard next == .close else { return flush() }
        let former = harness.core.disconnect(id, byClient: false, into: &harness.effects)
        (closed, outbound, pending) = ((former?.end, time), ByteBuffer(), ByteBuffer())
    }

    private func flush() {
        wasWritable = isWritable
        if isCharged || readsAhead || !isWritable { report() }
    }

    private func report() {
        var report = BacklogReport()
        report.inputBytes = pending.readableBytes
        report.unsentBytes = isWritable ? 0 : unsentBytes
        report.hasProgressed = exchange(&hasProgressed, with: false)
        report.hasNewInput = exchange(&hasNewInput, with: false)
        if report.hasNewInput { heardAt = time }
        isCharged = report.unsentBytes > 0 || readAheadBytes > 0
        readAheadLimit = harness.core.report(
            report, of: id, at: harness.now, into: &harness.effects)
        probeAt = report.hasProgressed && !isWritable ? time + Self.probeMilliseconds : .max
    }
}
