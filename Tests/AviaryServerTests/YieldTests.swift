import NIOCore
import NIOPosix
import TestSupport
import Testing

@testable import AviaryServer

@Suite(.sessions)
struct YieldTests {
    /// Runs slices of work until a datagram is read, which it sends to itself from the tenth slice.
    private final class SlicedWork: ChannelInboundHandler {
        typealias InboundIn = AddressedEnvelope<ByteBuffer>
        static let limit = 1000

        private var slices = 0
        private var hasRead = false
        private let channel: any Channel
        private let slicesBeforeRead: EventLoopPromise<Int>

        init(_ channel: any Channel, slicesBeforeRead: EventLoopPromise<Int>) {
            self.channel = channel
            self.slicesBeforeRead = slicesBeforeRead
        }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            hasRead = true
            slicesBeforeRead.succeed(slices)
        }

        func runSlice() {
            guard !hasRead, slices < Self.limit else { return }
            slices += 1
            if slices == 10, let address = channel.localAddress {
                let datagram = InboundIn(remoteAddress: address, data: ByteBuffer(string: "ping"))
                channel.writeAndFlush(datagram, promise: nil)
            }
            Self.compute()
            channel.eventLoop.execute { Self.compute() }
            channel.eventLoop.yield(then: runSlice)
        }

        private static func compute() {
            let end = NIODeadline.now() + .microseconds(200)
            while NIODeadline.now() < end {}
        }
    }

    @Test(arguments: [1, 2, 5])
    func `sockets are read while several jobs run in slices`(jobs: Int) async throws {
        let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        let channel = try await DatagramBootstrap(group: group).bind(host: "127.0.0.1", port: 0)
            .get()
        let slices = channel.eventLoop.makePromise(of: Int.self)
        try await channel.eventLoop.submit {
            let work = SlicedWork(channel, slicesBeforeRead: slices)
            try channel.pipeline.syncOperations.addHandler(work)
            for _ in 0..<jobs { work.runSlice() }
        }.get()
        #expect(try await slices.futureResult.get() < SlicedWork.limit)
        try await group.shutdownGracefully()
    }

    @Test func `a loop shuts down while a job keeps yielding, and releases it`() async throws {
        final class Job: Sendable {
            func run(on loop: any EventLoop) { loop.yield { self.run(on: loop) } }
        }
        let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        let loop = group.next()
        weak var running: Job?
        do {
            let job = Job()
            running = job
            loop.execute { job.run(on: loop) }
        }
        try await group.shutdownGracefully()
        #expect(running == nil)
    }
}
