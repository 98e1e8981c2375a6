import AviaryConfiguration
import AviarySystem
import NIOCore
import NIOPosix

/// A server's event loops. The main loop has the members' links and the timers. It serves clients
/// only if it is the only loop.
struct ServerLoops: Sendable {
    let clientCount: Int
    let clientGroup: MultiThreadedEventLoopGroup
    private let mainGroup: MultiThreadedEventLoopGroup?
    /// The client loops, and then the main loop if it is a separate one.
    let all: [any EventLoop]

    init(clientCount: Int) async throws(LaunchError) {
        precondition(clientCount < Int(UInt8.max), "a loop's index is kept in a byte")
        // NIO traps if it cannot open a loop's descriptors. The main and admin loops count too.
        let descriptors = (clientCount + 2) * MultiThreadedEventLoopGroup.descriptorsPerLoop
        guard OwnProcess.freeDescriptors > descriptors else {
            throw LaunchError(
                message:
                    "\(OwnProcess.fileLimit) file descriptors are too few for the event loops; "
                    + "raise ulimit -n or LimitNOFILE, or lower clientEventLoops", exitCode: 2)
        }
        self.clientCount = clientCount
        clientGroup = try await .yielding(loops: clientCount)
        mainGroup = clientCount > 1 ? try await .yielding(loops: 1) : nil
        all = Array(clientGroup.makeIterator()) + (mainGroup.map { [$0.next()] } ?? [])
    }

    var mainIndex: Int { all.count - 1 }

    /// The index of the caller's loop; nil on any other thread.
    var currentIndex: Int? { all.firstIndex { $0.inEventLoop } }

    func shutDown() async throws {
        // A task that is running may still wake another loop.
        for loop in all { try await loop.submit {}.get() }
        try await clientGroup.shutdownGracefully()
        try await mainGroup?.shutdownGracefully()
    }
}
