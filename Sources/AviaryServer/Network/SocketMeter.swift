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
    /// The size to which Linux grows a receive buffer, by default 6 MiB.
    private static let maximumInputBytes =
        (try? readTextFile("/proc/sys/net/ipv4/tcp_rmem"))?.split(whereSeparator: \.isWhitespace)
        .last.flatMap { Int($0) } ?? 6 << 20

    var connection: ConnectionID?
    private let driver: ServerDriver
    private let socket: KernelSocket
    /// Nil once it is closed.
    private var channel: (any Channel)?
    private var moved = (read: 0, written: 0)
    /// Whether the server may have stopped reading the socket.
    private var isPaused = false
    private var unsentLimit: Int?
    /// Whether the receive buffer has the size of a `BusyLease`, and so may grow further.
    private var isBusy: Bool
    /// The end of the current attempt to grow the receive buffer.
    private var growth: Scheduled<Void>?
    /// What the receive buffer has grown by, or may, and has leased from the core.
    private var growthBytes = 0

    /// - Parameter isBusy: false if the socket has inherited the `BufferFloor` from its listener.
    init?(_ channel: any Channel, _ driver: ServerDriver, isBusy: Bool) {
        guard let socket = try? channel.withSocket({ KernelSocket($0) }) else { return nil }
        (self.channel, self.socket, self.driver) = (channel, socket, driver)
        self.isBusy = isBusy
        driver.sockets.withLock { $0.openCount += 1 }
        socket.setInput(isFrozen: true)
    }

    func close() {
        guard channel.take() != nil else { return }
        driver.sockets.withLock {
            $0.remove(ObjectIdentifier(self))
            $0.openCount -= 1
        }
        endGrowth(keeping: 0)
    }

    /// Gives the socket the receive buffer of a `BusyLease`, or takes it back.
    func setBusy(_ isBusy: Bool) {
        guard exchange(&self.isBusy, with: isBusy) != isBusy, channel?.isActive == true else {
            return
        }
        socket.resizeInput(to: isBusy ? BusyLease.socketBytes : BufferFloor.socketBytes)
        endGrowth(keeping: 0)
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
        let (isDue, unsent) = driver.sockets.withLock {
            let isDue = $0.note(
                moved, on: socket, key: ObjectIdentifier(self), of: connection, isPaused: isPaused)
            return (isDue, $0.budget.unsentLimitBytes)
        }
        if exchange(&unsentLimit, with: unsent) != unsent { socket.limitUnsent(to: unsent) }
        if isBusy, growth == nil, moved.read >= SocketLedger.batchBytes {
            letInputGrow(on: channel.eventLoop)
        }
        // The pending write belongs in the measurement.
        if isDue { channel.eventLoop.execute { [driver] in driver.measureMemory() } }
    }

    /// One read can grow a receive buffer tenfold, so its maximum is leased until it is frozen again.
    private func letInputGrow(on loop: any EventLoop) {
        let byteCount = Self.maximumInputBytes - BusyLease.socketBytes - growthBytes
        guard byteCount > 0 else { return }
        if driver.enter({ core, _, now in core.leaseSocketGrowth(byteCount: byteCount, at: now) }) {
            growthBytes += byteCount
            socket.setInput(isFrozen: false)
        }
        growth = loop.assumeIsolated().scheduleTask(in: Self.growthTime) { self.freezeInput() }
    }

    private func freezeInput() {
        growth = nil
        guard channel?.isActive == true else { return }
        socket.setInput(isFrozen: true)
        endGrowth(keeping: max(0, socket.memory.inputLimit - BusyLease.socketBytes))
    }

    private func endGrowth(keeping keptBytes: Int) {
        growth.take()?.cancel()
        let byteCount = growthBytes - keptBytes
        guard byteCount > 0 else { return }
        growthBytes = keptBytes
        driver.enter { core, effects, _ in
            core.returnSocketGrowth(byteCount: byteCount, into: &effects)
        }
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
        guard let meter = SocketMeter(channel, driver, isBusy: true) else { return }
        try channel.pipeline.syncOperations.addHandler(meter, position: .first)
    }
}
