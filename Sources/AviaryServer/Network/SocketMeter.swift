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

    /// How long a receive buffer may grow before other sockets get their turn.
    private static let growthTime = TimeAmount.seconds(1)

    var connection: ConnectionID?
    private let driver: ServerDriver
    private let socket: KernelSocket
    /// Nil once it is closed.
    private var channel: (any Channel)?
    private var moved = (read: 0, written: 0)
    /// Whether the server may have stopped reading the socket.
    private var isPaused = false
    private var unsentLimit: Int?
    private var isInputGrowing = false
    private var inputCharge = 0

    init?(_ channel: any Channel, _ driver: ServerDriver) {
        guard let socket = try? channel.withSocket({ KernelSocket($0) }) else { return nil }
        (self.channel, self.socket, self.driver) = (channel, socket, driver)
        driver.sockets.withLock { $0.openCount += 1 }
        socket.setInput(isFrozen: true)
    }

    func close() {
        guard channel.take() != nil else { return }
        driver.sockets.withLock {
            $0.remove(ObjectIdentifier(self))
            $0.openCount -= 1
            $0.budget.settleInput(&inputCharge, bufferBytes: 0)
        }
    }

    func didRead(_ byteCount: Int) {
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

    private func report() {
        // A closed channel's descriptor may belong to another socket by now.
        guard let channel, channel.isActive else { return }
        let moved = exchange(&moved, with: (0, 0))
        let wantsGrowth = moved.read >= SocketLedger.batchBytes && !isInputGrowing
        let (isDue, unsent, mayGrow) = driver.sockets.withLock {
            let isDue = $0.note(
                moved, on: socket, key: ObjectIdentifier(self), of: connection, isPaused: isPaused)
            let mayGrow = wantsGrowth ? $0.budget.reserveInput(&inputCharge) : false
            return (isDue, $0.budget.unsentLimitBytes, mayGrow)
        }
        if exchange(&unsentLimit, with: unsent) != unsent { socket.limitUnsent(to: unsent) }
        if mayGrow { letInputGrow(on: channel.eventLoop) }
        // The pending write belongs in the measurement.
        if isDue { channel.eventLoop.execute { [driver] in driver.measureMemory() } }
    }

    private func letInputGrow(on loop: any EventLoop) {
        isInputGrowing = true
        socket.setInput(isFrozen: false)
        loop.assumeIsolated().scheduleTask(in: Self.growthTime) { self.freezeInput() }
    }

    private func freezeInput() {
        guard channel?.isActive == true else { return }
        isInputGrowing = false
        socket.setInput(isFrozen: true)
        let bufferBytes = socket.memory.inputLimit
        driver.sockets.withLock { $0.budget.settleInput(&inputCharge, bufferBytes: bufferBytes) }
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

extension Monitor {
    /// Bounds and counts what the kernel holds for an accepted channel. Call on its event loop.
    package func meter(_ channel: any Channel) throws {
        guard let meter = SocketMeter(channel, driver) else { return }
        try channel.pipeline.syncOperations.addHandler(meter, position: .first)
    }
}
