import AviaryCore
import AviarySockets
import AviarySystem
package import NIOCore

/// Reports one socket's traffic to the `SocketLedger`, and applies its limits. Use it on the event loop.
///
/// A session's handler calls it directly, which saves each request a step in the pipeline. Other
/// connections put it first in theirs.
final class SocketMeter: ChannelDuplexHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundIn = IOData

    /// Reads are timed in batches of this size, so that small requests seldom look at the clock.
    private static let timedBytes = 2 << 10

    var connection: ConnectionID?
    private let driver: ServerDriver
    private let socket: KernelSocket
    /// Nil once it is closed.
    private var channel: (any Channel)?
    private var moved = (read: 0, written: 0)
    /// Whether the server may have stopped reading the socket.
    private var isPaused = false
    private var unsentLimit: Int?
    private var untimedBytes = 0
    /// Nil until it has been read from in earnest, and if the kernel sizes it.
    private var input: ReceiveBuffer?
    private var isInputKnown = false
    /// The next review of a borrowed receive buffer.
    private var review: Scheduled<Void>?

    init?(_ channel: any Channel, _ driver: ServerDriver) {
        guard let socket = try? channel.withSocket({ KernelSocket($0) }) else { return nil }
        (self.channel, self.socket, self.driver) = (channel, socket, driver)
        driver.sockets.withLock { $0.openCount += 1 }
        socket.freezeInput()
    }

    func close() {
        guard channel.take() != nil else { return }
        review.take()?.cancel()
        let input = input.take()
        driver.sockets.withLock {
            $0.remove(ObjectIdentifier(self))
            $0.openCount -= 1
            if let input { $0.receiveBudget.release(input) }
        }
    }

    func didRead(_ byteCount: Int) {
        untimedBytes &+= byteCount
        if untimedBytes >= Self.timedBytes { timeInput() }
        moved.read += byteCount
        if moved.read >= SocketLedger.batchBytes { report() }
    }

    func willWrite(_ byteCount: Int) {
        moved.written += byteCount
        if moved.written >= SocketLedger.batchBytes { report() }
    }

    func setPaused(_ isPaused: Bool) {
        if exchange(&self.isPaused, with: isPaused) != isPaused { report() }
    }

    /// Nil once it is closed, since its descriptor may belong to another socket by then.
    private var activeChannel: (any Channel)? { channel?.isActive == true ? channel : nil }

    private func report() {
        guard let channel = activeChannel else { return }
        let moved = exchange(&moved, with: (0, 0))
        let (isDue, unsent) = driver.sockets.withLock {
            let isDue = $0.note(
                moved, on: socket, key: ObjectIdentifier(self), of: connection, isPaused: isPaused)
            return (isDue, $0.unsentBudget.unsentLimitBytes)
        }
        if exchange(&unsentLimit, with: unsent) != unsent { socket.limitUnsent(to: unsent) }
        if input?.isBorrowed == true {
            resizeInput { budget, input in budget.reclaim(&input, socket.resizeInput) }
        }
        // The pending write belongs in the measurement.
        if isDue { channel.eventLoop.execute { [driver] in driver.measureMemory() } }
    }

    // MARK: The receive buffer

    private func timeInput() {
        let byteCount = exchange(&untimedBytes, with: 0)
        if !exchange(&isInputKnown, with: true), activeChannel != nil {
            input = socket.receiveBuffer
        }

        let time = Int64(NIODeadline.now().uptimeNanoseconds / 1000)
        guard input?.noteRead(byteCount, at: time) == true else { return }
        resizeInput { budget, input in budget.grow(&input, socket.resizeInput) }
    }

    private func reviewInput() {
        review = nil
        resizeInput { budget, input in
            budget.review(&input, hasInput: socket.memory.input > 0, socket.resizeInput)
        }
    }

    /// Lets the budget decide on the receive buffer, and keeps reviewing it while it is borrowed.
    private func resizeInput(_ decide: (inout ReceiveBudget, inout ReceiveBuffer) -> Void) {
        guard let channel = activeChannel, var input else { return }
        driver.sockets.withLock { decide(&$0.receiveBudget, &input) }
        self.input = input

        guard input.isBorrowed, review == nil else { return }
        review = channel.eventLoop.assumeIsolated().scheduleTask(
            in: .milliseconds(ReceiveBuffer.reviewMilliseconds)
        ) { self.reviewInput() }
    }

    // MARK: In a pipeline

    /// The pauses of later handlers are invisible here, so the socket is measured as long as it is open.
    func handlerAdded(context: ChannelHandlerContext) {
        (connection, isPaused) = (nil, true)
        report()
    }

    func handlerRemoved(context: ChannelHandlerContext) { close() }

    func channelActive(context: ChannelHandlerContext) {
        report()
        context.fireChannelActive()
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        didRead(unwrapInboundIn(data).readableBytes)
        context.fireChannelRead(data)
    }

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        willWrite(unwrapOutboundIn(data).readableBytes)
        context.write(data, promise: promise)
    }
}

extension KernelSocket {
    /// Nil if its size is not the server's to choose.
    fileprivate var receiveBuffer: ReceiveBuffer? {
        guard Self.controlsInput, let trip = roundTripMicroseconds else { return nil }
        return ReceiveBuffer(byteCount: memory.inputLimit, roundTripMicroseconds: trip)
    }
}

extension Monitor {
    /// Bounds and counts what the kernel holds for an accepted channel. Call on its event loop.
    package func meter(_ channel: any Channel) throws {
        guard let meter = SocketMeter(channel, driver) else { return }
        try channel.pipeline.syncOperations.addHandler(meter, position: .first)
    }
}
