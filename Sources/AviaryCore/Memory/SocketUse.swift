/// What the kernel holds for the sockets of the client and admin ports, in bytes.
package struct SocketUse: Hashable, Sendable {
    /// The queues of one socket.
    package struct Queues: Hashable, Sendable {
        /// Nil if the core does not serve the socket.
        package var connection: ConnectionID?
        package var input = 0
        package var output = 0
        /// The peer has acknowledged none of the output for seconds.
        package var isStalled = false
        /// See `InputLoss.isPending`.
        package var hasDroppedInput = false

        package init(of connection: ConnectionID?) { self.connection = connection }
    }

    /// A socket with its file, inode, dentry and epoll entry.
    private static let bytesPerSocket = 4 << 10

    let socketCount: Int
    let queues: [Queues]
    package let totalBytes: Int
    let queuedBytes: Int
    /// The output of the core's connections, which counts against the budget for buffers. Stalled output
    /// does not, or other clients could wait for it forever.
    let replyBytes: Int
    /// What the kernel may still take into the sockets' floors, without asking the server.
    let emptyFloorBytes: Int

    /// - Parameter queues: those that are not empty, or whose `hasDroppedInput` may have changed.
    package init(socketCount: Int = 0, queues: [Queues] = []) {
        (self.socketCount, self.queues) = (socketCount, queues)
        queuedBytes = queues.reduce(0) { $0 + $1.input + $1.output }
        replyBytes = queues.reduce(0) {
            $0 + ($1.connection == nil || $1.isStalled ? 0 : $1.output)
        }
        emptyFloorBytes = max(
            0,
            queues.reduce(socketCount * BufferFloor.socketBytes) {
                $0 - min($1.input, BufferFloor.socketBytes)
            })
        totalBytes = queuedBytes + socketCount * Self.bytesPerSocket
    }
}
