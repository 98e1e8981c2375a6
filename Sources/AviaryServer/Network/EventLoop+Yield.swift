package import AviaryConfiguration
import AviarySystem
package import NIOCore
package import NIOPosix

extension EventLoop {
    /// Lets the loop poll its sockets, and then runs `task`. Call on the loop, between the slices
    /// of long work. A loop that is shutting down releases the task without running it.
    ///
    /// A loop with sockets must come from `MultiThreadedEventLoopGroup.yielding(loops:)`.
    package func yield(then task: @escaping () -> Void) {
        if let tasks = YieldedTasks.ofThread.currentValue?.value { return tasks.append(task) }
        precondition(MultiThreadedEventLoopGroup.currentEventLoop == nil, "this loop cannot yield")
        assumeIsolated().execute(task)
    }
}

extension MultiThreadedEventLoopGroup {
    /// NIO's selector takes three, and the pipe of the yielded tasks two.
    static let descriptorsPerLoop = 5

    /// Starts event loops that support `yield(then:)`.
    package static func yielding(loops: Int) async throws(LaunchError)
        -> MultiThreadedEventLoopGroup
    {
        let group = MultiThreadedEventLoopGroup(numberOfThreads: loops)
        do {
            for loop in Array(group.makeIterator()) { try await YieldedTasks.install(on: loop) }
            return group
        } catch {
            try? await group.shutdownGracefully()
            throw LaunchError(message: "cannot start an event loop: \(error)", exitCode: 1)
        }
    }
}

/// The tasks that wait for a loop's next poll.
///
/// NIO polls only when no task is due, and no delay is sure to outlast the tasks that run before
/// it. So the loop learns of these tasks from the poll itself: while there are any, a pipe that it
/// reads holds one byte.
private final class YieldedTasks: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    static let ofThread = ThreadSpecificVariable<NIOLoopBoundBox<YieldedTasks>>()

    private var tasks: [() -> Void] = []
    /// Nil once the loop has closed the other end, as it does when it shuts down.
    private var writeEnd: Descriptor?

    private init(writeEnd: Descriptor) { self.writeEnd = writeEnd }

    static func install(on loop: any EventLoop) async throws {
        let (readEnd, writeEnd) = try Descriptor.pipe()
        _ = try await NIOPipeBootstrap(group: loop)
            .channelOption(.recvAllocator, value: FixedSizeRecvByteBufferAllocator(capacity: 8))
            .channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    let tasks = YieldedTasks(writeEnd: writeEnd)
                    ofThread.currentValue = NIOLoopBoundBox(tasks, eventLoop: loop)
                    try channel.pipeline.syncOperations.addHandler(tasks)
                }
            }
            .takingOwnershipOfDescriptor(input: readEnd.rawValue).get()
    }

    func append(_ task: @escaping () -> Void) {
        guard let writeEnd else { return }
        tasks.append(task)
        guard tasks.count == 1 else { return }
        do { try writeEnd.write([0]) } catch { fatalError("cannot wake an event loop: \(error)") }
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        // The other sockets of this poll come first.
        let due = exchange(&tasks, with: [])
        context.eventLoop.assumeIsolated().execute { for task in due { task() } }
    }

    func channelInactive(context: ChannelHandlerContext) {
        writeEnd.take()?.close()
        tasks = []
    }
}
