import AviaryClient
import NIOCore
import Synchronization

/// Counts what a session says and hears, and can keep replies from it.
package final class Wiretap: Sendable {
    package struct Counts: Hashable {
        /// Without pings.
        package var requests: [OpCode] = []
        package var events = 0

        package init(requests: [OpCode] = [], events: Int = 0) {
            self.requests = requests
            self.events = events
        }
    }

    private struct State {
        var counts = Counts()
        /// How many replies are still let through; nil for all.
        var allowance: Int?
        var isKeeping = false
        var channel: (any Channel)?
    }

    private let state = Mutex(State())

    package init() {}

    package var counts: Counts { state.withLock { $0.counts } }

    /// Forgets what was counted.
    package func reset() {
        state.withLock { $0.counts = Counts() }
    }

    /// Lets so many more replies through, and keeps those that follow.
    package func allow(_ count: Int) {
        state.withLock { $0.allowance = count }
    }

    /// Whether a reply is being kept.
    package var isKeeping: Bool { state.withLock { $0.isKeeping } }

    /// Hands on what was kept, and lets everything through.
    package func letGo() {
        let channel = state.withLock { state in
            state.allowance = nil
            state.isKeeping = false
            return state.channel
        }
        channel?.triggerUserOutboundEvent(Handler.Release(), promise: nil)
    }

    package var transport: Transport {
        Transport { host, loop, limit in
            Transport.tcp.connect(host, loop, limit).flatMapThrowing { channel in
                try channel.pipeline.syncOperations.addHandler(Handler(self))
                self.state.withLock { $0.channel = channel }
                return channel
            }
        }
    }

    fileprivate func sent(_ code: Int32) {
        guard let code = OpCode(rawValue: code), code != .ping else { return }
        state.withLock { $0.counts.requests.append(code) }
    }

    /// - Returns: whether the client may have it now.
    fileprivate func heard(_ xid: Int32) -> Bool {
        state.withLock { state in
            if xid == -1 { state.counts.events += 1 }
            guard let allowance = state.allowance, xid != -2 else { return true }
            if allowance == 0 { state.isKeeping = true }
            state.allowance = max(0, allowance - 1)
            return allowance > 0
        }
    }
}

/// Cuts both streams into frames: four bytes of length, and what has that length.
private final class Handler: ChannelDuplexHandler {
    typealias InboundIn = ByteBuffer
    typealias InboundOut = ByteBuffer
    typealias OutboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    struct Release: Sendable {}

    private let tap: Wiretap
    private var incoming = ByteBuffer()
    private var kept: [ByteBuffer] = []
    /// The handshake has no header, in either direction.
    private var hasSpoken = false
    private var hasHeard = false

    init(_ tap: Wiretap) {
        self.tap = tap
    }

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        var bytes = unwrapOutboundIn(data)
        while let length = bytes.readInteger(as: Int32.self),
            let frame = bytes.readSlice(length: Int(length))
        {
            if hasSpoken, let code = frame.getInteger(at: frame.readerIndex + 4, as: Int32.self) {
                tap.sent(code)
            }
            hasSpoken = true
        }
        context.write(data, promise: promise)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        incoming.writeImmutableBuffer(unwrapInboundIn(data))
        while let length = incoming.getInteger(at: incoming.readerIndex, as: Int32.self),
            let frame = incoming.readSlice(length: 4 + Int(length))
        {
            let xid = frame.getInteger(at: frame.readerIndex + 4, as: Int32.self)
            let isForClient = !hasHeard || tap.heard(xid ?? 0)
            hasHeard = true
            if isForClient, kept.isEmpty {
                context.fireChannelRead(wrapInboundOut(frame))
            } else {
                kept.append(frame)
            }
        }
    }

    func triggerUserOutboundEvent(
        context: ChannelHandlerContext, event: Any, promise: EventLoopPromise<Void>?
    ) {
        guard event is Release else {
            return context.triggerUserOutboundEvent(event, promise: promise)
        }
        for frame in kept { context.fireChannelRead(wrapInboundOut(frame)) }
        kept = []
        context.fireChannelReadComplete()
    }
}
