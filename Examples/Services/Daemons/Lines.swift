import Glibc
import NIOCore
import NIOPosix
import Shared

/// Answers each line that a client sends with another, for as long as `body` runs: try it with `nc`.
///
/// - Parameters:
///   - answer: an error breaks the connection.
///   - body: is given what others need to ``ask(_:_:)``, and you to kill it: `127.0.0.1:4000 (pid 4711)`.
public func withAnswers<Result: Sendable>(
    on address: NetworkAddress = .loopback,
    _ answer: @escaping @Sendable (String) async throws -> String,
    _ body: @escaping @Sendable (String) async throws -> Result
) async throws -> Result {
    let (questions, arrivals) = AsyncStream.makeStream(of: (line: String, client: any Channel).self)
    let bootstrap = ServerBootstrap(group: .singletonMultiThreadedEventLoopGroup)
        .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
        .childChannelInitializer { client in
            client.readLines { line in
                if case .terminated = arrivals.yield((line, client)) { client.close(promise: nil) }
            } atEnd: {
            }
        }
    let server: any Channel
    do {
        server = try await bootstrap.bind(to: address.socketAddress).get()
    } catch let error as IOError {
        throw CannotListen(address: address, code: error.errnoCode)
    }
    defer { server.close(promise: nil) }
    let port = server.localAddress?.port ?? 0
    return try await withThrowingTaskGroup(of: Result?.self) { group in
        group.addTask {
            await withDiscardingTaskGroup { group in
                for await question in questions {
                    group.addTask {
                        await question.client.reply { try await answer(question.line) }
                    }
                }
            }
            return nil
        }
        group.addTask { try await body("\(address.with(port: port)) (pid \(getpid()))") }
        defer { group.cancelAll() }
        while let result = try await group.next() {
            if let result { return result }
        }
        throw CancellationError()
    }
}

/// Asks somebody who is there by ``withAnswers(on:_:_:)``.
///
/// - Returns: nil if nobody answers.
public func ask(_ member: String, _ question: String) async throws -> String? {
    guard let peer = NetworkAddress(argument: String(member.prefix { $0 != " " })) else {
        return nil
    }
    let (answers, arrivals) = AsyncStream.makeStream(of: String.self)
    let channel: any Channel
    do {
        channel = try await ClientBootstrap(group: .singletonMultiThreadedEventLoopGroup)
            .channelInitializer { channel in
                channel.readLines {
                    arrivals.yield($0)
                } atEnd: {
                    arrivals.finish()
                }
            }.connect(host: peer.host, port: peer.port).get()
    } catch is NIOConnectionError, ChannelError.connectTimeout {
        return nil
    }
    defer { channel.close(promise: nil) }
    channel.writeAndFlush(ByteBuffer(string: question + "\n"), promise: nil)
    for await answer in answers { return answer }
    try Task.checkCancellation()
    return nil
}

private struct CannotListen: Error, CustomStringConvertible {
    let address: NetworkAddress
    let code: CInt

    var description: String { "cannot listen on \(address): \(String(cString: strerror(code)))" }
}

extension Channel {
    fileprivate func readLines(
        _ each: @escaping @Sendable (String) -> Void, atEnd: @escaping @Sendable () -> Void
    ) -> EventLoopFuture<Void> {
        eventLoop.makeCompletedFuture {
            try pipeline.syncOperations.addHandler(LineReader(each, atEnd))
        }
    }

    fileprivate func reply(_ answer: () async throws -> String) async {
        do {
            writeAndFlush(ByteBuffer(string: try await answer() + "\n"), promise: nil)
        } catch {
            // Whoever has asked will ask another.
            close(promise: nil)
        }
    }
}

private final class LineReader: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    /// Who sends a longer line is cut off.
    private static let longestLine = 1 << 16

    private let each: (String) -> Void
    private let atEnd: () -> Void
    private var rest = ByteBuffer()

    init(_ each: @escaping (String) -> Void, _ atEnd: @escaping () -> Void) {
        self.each = each
        self.atEnd = atEnd
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        var data = unwrapInboundIn(data)
        rest.writeBuffer(&data)
        while let end = rest.readableBytesView.firstIndex(of: 0x0a) {
            if let line = rest.readString(length: end - rest.readerIndex) { each(line) }
            rest.moveReaderIndex(forwardBy: 1)
        }
        rest.discardReadBytes()
        if rest.readableBytes > Self.longestLine { context.close(promise: nil) }
    }

    func channelInactive(context: ChannelHandlerContext) {
        atEnd()
        context.fireChannelInactive()
    }
}
