import Logging
import NIOCore

/// Passes a connection's inbound bytes to the driver.
final class ConnectionHandler: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    private let driver: Driver
    private let attempt: UInt64
    /// Received bytes that do not form a complete frame yet.
    private var pending = ByteBuffer()

    init(driver: Driver, attempt: UInt64) {
        self.driver = driver
        self.attempt = attempt
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        var bytes = unwrapInboundIn(data)
        if pending.readableBytes == 0 {
            pending = bytes
        } else {
            pending.discardReadBytes()
            pending.writeBuffer(&bytes)
        }
        takePending(context.eventLoop)
    }

    /// Passes the pending bytes to the driver. This can be re-entered: the driver may write, and a
    /// failed write makes NIO deliver the remaining input. The driver declines the nested call,
    /// which is then rescheduled.
    private func takePending(_ loop: any EventLoop) {
        var bytes = ByteBuffer()
        swap(&bytes, &pending)
        if !driver.received(&bytes, on: attempt) {
            loop.assumeIsolated().execute { self.takePending(loop) }
        }
        if bytes.readableBytes == 0 { return }
        if pending.readableBytes > 0 {
            bytes.discardReadBytes()
            bytes.writeBuffer(&pending)
        }
        pending = bytes
    }

    func channelWritabilityChanged(context: ChannelHandlerContext) {
        if context.channel.isWritable { driver.pump() }
        context.fireChannelWritabilityChanged()
    }

    func channelInactive(context: ChannelHandlerContext) {
        driver.connectionLost(attempt)
        context.fireChannelInactive()
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        driver.logger.debug(
            "connection failed", metadata: ["error.message": "\(error)"])
        #if TLS
            // In TLS 1.3, a server rejects a client certificate only after the client has completed
            // its handshake.
            if let failure = ConnectionFailure(ofTLS: error) {
                driver.connectionLost(attempt, because: failure)
            }
        #endif
        context.close(promise: nil)
    }
}
