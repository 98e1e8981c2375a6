import AviaryCore
import AviarySystem
import NIOCore
import NIOPosix
import TestSupport
import Testing

@testable import AviaryServer

private func compute(microseconds: Int64) {
    let end = NIODeadline.now() + .microseconds(microseconds)
    while NIODeadline.now() < end {}
}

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
            compute(microseconds: 200)
            channel.eventLoop.execute { compute(microseconds: 200) }
            channel.eventLoop.yield(then: runSlice)
        }
    }

    /// Writes to itself in each slice, and counts the slices that begin before it has read that.
    private final class UnevenWork: ChannelInboundHandler {
        typealias InboundIn = ByteBuffer

        private var remaining = 100
        private var unread = 0
        private var hasRead = true
        private var random: SeededRandom
        private let channel: any Channel
        private let slicesWithoutRead: EventLoopPromise<Int>

        init(_ channel: any Channel, seed: UInt64, slicesWithoutRead: EventLoopPromise<Int>) {
            self.channel = channel
            self.slicesWithoutRead = slicesWithoutRead
            random = SeededRandom(seed: seed)
        }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) { hasRead = true }

        func runSlice() {
            if !hasRead { unread += 1 }
            hasRead = false
            remaining -= 1
            guard remaining > 0 else { return slicesWithoutRead.succeed(unread) }
            channel.writeAndFlush(ByteBuffer(string: "ping"), promise: nil)
            channel.eventLoop.yield(then: runSlice)
            leaveBehind(tasks: .random(in: 0...3, using: &random))
        }

        private func leaveBehind(tasks: Int) {
            guard tasks > 0 else { return }
            channel.eventLoop.assumeIsolated().execute { [self] in
                compute(microseconds: .random(in: 0...200, using: &random))
                leaveBehind(tasks: tasks - 1)
            }
        }
    }

    @Test(arguments: [1, 2, 5])
    func `sockets are read while several jobs run in slices`(jobs: Int) async throws {
        let group = try await MultiThreadedEventLoopGroup.yielding(loops: 1)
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

    /// The work that a slice leaves behind takes a drawn time, in a drawn number of chained tasks.
    @Test(arguments: 1...5 as ClosedRange<UInt64>)
    func `a socket is read between any two slices, whatever else the loop runs`(seed: UInt64)
        async throws
    {
        let group = try await MultiThreadedEventLoopGroup.yielding(loops: 1)
        // Unlike a datagram, what is written to a pipe can be read at once.
        let (readEnd, writeEnd) = try Descriptor.pipe()
        let channel = try await NIOPipeBootstrap(group: group)
            .takingOwnershipOfDescriptors(input: readEnd.rawValue, output: writeEnd.rawValue).get()
        let slicesWithoutRead = channel.eventLoop.makePromise(of: Int.self)
        try await channel.eventLoop.submit {
            let work = UnevenWork(channel, seed: seed, slicesWithoutRead: slicesWithoutRead)
            try channel.pipeline.syncOperations.addHandler(work)
            work.runSlice()
        }.get()
        #expect(try await slicesWithoutRead.futureResult.get() == 0)
        try await group.shutdownGracefully()
    }

    @Test func `a loop shuts down while a job keeps yielding, and releases it`() async throws {
        final class Job: Sendable {
            func run(on loop: any EventLoop) { loop.yield { self.run(on: loop) } }
        }
        let group = try await MultiThreadedEventLoopGroup.yielding(loops: 1)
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
