/// Charges the unsent output of streams to the budget of the connections' buffers.
extension ServerCore {
    /// Whether a stream may read another batch. Together they get a quarter of the budget.
    package var hasRoomForFeed: Bool {
        connections.buffers.streamBytes < memoryBudget.bufferBytes / 4
    }

    /// - Parameter byteCount: negative to release memory.
    package mutating func chargeFeed(byteCount: Int, into output: inout StepEffects) {
        enter(&output)
        defer { leave(&output) }
        connections.buffers.streamBytes += byteCount
        connections.grantMemory(&context)
    }
}
