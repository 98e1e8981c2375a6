/// Charges the unsent output of streams to the budget of the connections' buffers.
package enum FeedMemory {
    /// Whether a stream may read another batch. Together they get a quarter of the budget.
    package static func hasRoom(in core: borrowing ServerCore) -> Bool {
        core.connections.buffers.streamBytes < core.memoryBudget.bufferBytes / 4
    }

    /// - Parameter byteCount: negative to release memory.
    package static func charge(
        _ byteCount: Int, in core: inout ServerCore, into output: inout StepEffects
    ) {
        core.enter(&output)
        defer { core.leave(&output) }
        core.connections.buffers.streamBytes += byteCount
        core.connections.grantMemory(&core.context)
    }
}
