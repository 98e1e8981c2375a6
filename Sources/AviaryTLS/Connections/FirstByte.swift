package import NIOCore

/// Detects a connection's protocol from its first byte. TLS starts with 0x16, a ZooKeeper client
/// with the length of a short message, and a four-letter word with a letter.
package final class FirstByte: ChannelInboundHandler, RemovableChannelHandler {
    package typealias InboundIn = ByteBuffer

    package static let ofTLS: UInt8 = 0x16

    /// The callback for the first byte; nil once it has been called.
    private var decide: ((UInt8, any Channel) throws -> Bool)?
    /// Whether further input is discarded.
    private var isOver = false
    private let readsItself: Bool

    /// - Parameters:
    ///   - readsItself: auto-read is off and no other handler reads yet, so this handler must issue
    ///     the reads.
    ///   - decide: may add handlers after this one, which receive all input including the first
    ///     byte. Returning false abandons the connection, and nothing is forwarded.
    package init(
        readsItself: Bool = false, decide: @escaping (UInt8, any Channel) throws -> Bool
    ) {
        self.readsItself = readsItself
        self.decide = decide
    }

    package func handlerAdded(context: ChannelHandlerContext) {
        if readsItself && context.channel.isActive { context.read() }
    }

    package func channelActive(context: ChannelHandlerContext) {
        if readsItself { context.read() }
        context.fireChannelActive()
    }

    package func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let bytes = unwrapInboundIn(data)
        guard let first = bytes.readableBytesView.first, !isOver else { return }
        guard let decide else { return context.fireChannelRead(data) }
        self.decide = nil
        do {
            isOver = !(try decide(first, context.channel))
        } catch {
            isOver = true
            context.close(promise: nil)
        }
        if isOver { return }
        context.fireChannelRead(data)
        context.pipeline.syncOperations.removeHandler(context: context, promise: nil)
    }
}
