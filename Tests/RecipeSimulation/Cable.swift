import AviaryClient
import AviarySimulation
import NIOCore
import NIOEmbedded

/// Joins a client's channel to a connection of the simulated ensemble. Everything here is on one thread.
final class Cable: ChannelOutboundHandler, @unchecked Sendable {
    typealias OutboundIn = ByteBuffer

    private static let segmentBytes = 32 << 10

    let connection: SimulatedEnsemble.Connection
    /// Called for each request. Returns true to lose all further replies.
    var losesReply: (OpCode) -> Bool = { _ in false }
    var losesEvents = false
    /// Added to everything that the client receives.
    var delay = TimeAmount.zero
    /// The bandwidth towards the client; nil for no limit.
    var bytesPerSecond: Int?
    private var busyUntil = NIODeadline.distantPast
    private var underWay: [SimulatedEnsemble.Connection.Event] = []
    private var isMuted = false
    private let loop: SimulatedLoop
    private let embedded = EmbeddedEventLoop()
    private var channel: EmbeddedChannel?
    private var opening: EventLoopPromise<any Channel>?
    private var input = ByteBuffer()
    private var hasSentHandshake = false

    init(_ connection: SimulatedEnsemble.Connection, _ loop: SimulatedLoop) {
        self.connection = connection
        self.loop = loop
    }

    // A debug build of NIO traps on a dropped promise.
    deinit { opening?.fail(ChannelError.eof) }

    func open(within limit: TimeAmount) -> EventLoopFuture<any Channel> {
        let promise = loop.makePromise(of: (any Channel).self)
        opening = promise
        connection.handler = { [self] event in
            if delay == .zero, bytesPerSecond == nil { return loop.add { self.handle(event) } }
            guard case .received(var bytes) = event, let bytesPerSecond else {
                return carry(event, taking: .zero)
            }
            while case let count = min(bytes.readableBytes, Self.segmentBytes), count > 0,
                let segment = bytes.readSlice(length: count)
            {
                carry(
                    .received(segment), taking: TimeAmount(Duration.seconds(count) / bytesPerSecond)
                )
            }
        }
        _ = loop.scheduleTask(in: limit) { if self.opening != nil { self.handle(.closed) } }
        return promise.futureResult
    }

    private func carry(_ event: SimulatedEnsemble.Connection.Event, taking time: TimeAmount) {
        busyUntil = max(busyUntil, loop.now) + time
        underWay.append(event)
        _ = loop.scheduleTask(deadline: busyUntil + delay) {
            self.handle(self.underWay.removeFirst())
        }
    }

    /// Closes the connection, which the client notices at once.
    func cut() { loop.add { self.handle(.closed) } }

    private func handle(_ event: SimulatedEnsemble.Connection.Event) {
        switch event {
        case .opened:
            guard let promise = opening.take() else { return }
            let channel = EmbeddedChannel(handler: self, loop: embedded)
            self.channel = channel
            promise.succeed(channel)
        case .received(let bytes):
            if isMuted { return }
            if losesEvents { input.writeImmutableBuffer(bytes) }
            channel?.pipeline.fireChannelRead(losesEvents ? takeReplies() : bytes)
            embedded.run()
        case .closed:
            connection.close()
            opening.take()?.fail(ChannelError.eof)
            channel?.close(promise: nil)
        }
    }

    private func takeReplies() -> ByteBuffer {
        var replies = ByteBuffer()
        while let frame = input.readFrame() {
            if frame.getInteger(at: 4, as: Int32.self) != -1 { replies.writeImmutableBuffer(frame) }
        }
        return replies
    }

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        var bytes = unwrapOutboundIn(data)
        connection.send(bytes)
        while hasSentHandshake, !isMuted, let frame = bytes.readFrame() {
            guard let code = frame.getInteger(at: 8).flatMap(OpCode.init), losesReply(code) else {
                continue
            }
            isMuted = true
            _ = loop.scheduleTask(in: .milliseconds(.random(in: 0..<400))) {
                self.connection.reset()
            }
        }
        hasSentHandshake = true
        promise?.succeed(())
    }

    func flush(context: ChannelHandlerContext) {}

    func close(context: ChannelHandlerContext, mode: CloseMode, promise: EventLoopPromise<Void>?) {
        connection.close()
        channel = nil
        context.close(mode: mode, promise: promise)
        loop.add { self.embedded.run() }
    }
}

extension ByteBuffer {
    fileprivate mutating func readFrame() -> ByteBuffer? {
        getInteger(at: readerIndex, as: Int32.self).flatMap { readSlice(length: 4 + Int($0)) }
    }
}
