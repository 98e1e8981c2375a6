/// Bounds what the kernel holds for the sockets of the client and admin ports: a sixteenth of the memory
/// limit for unsent output, and as much for the growth of receive buffers.
package struct SocketBudget: Sendable {
    /// One TLS record.
    private static let minimumUnsentBytes = 16 << 10

    /// The sizes between which the kernel grows a receive buffer.
    private let receiveBufferBytes: ClosedRange<Int>
    private var thresholds = MemoryThresholds(limit: .max)
    /// What the receive buffers have grown by, or may. Idle ones count too, since input arrives unasked.
    private var inputGrowthBytes = 0
    private var outputBytes = 0
    private var unmeasuredBytes = 0

    package init(receiveBufferBytes: ClosedRange<Int>) {
        self.receiveBufferBytes = receiveBufferBytes
    }

    /// A socket may take an eighth of what is left for output. It is a power of two, so that it seldom
    /// changes.
    package var unsentLimitBytes: Int {
        let bytes = max(Self.minimumUnsentBytes, (thresholds.socketShare - outputBytes) / 8)
        return 1 << (Int.bitWidth - 1 - bytes.leadingZeroBitCount)
    }

    /// Whether a receive buffer may grow. One read can grow it tenfold, so it is charged for the maximum
    /// until `settleInput`.
    package mutating func reserveInput(_ charge: inout Int) -> Bool {
        let moreBytes = receiveBufferBytes.upperBound - receiveBufferBytes.lowerBound - charge
        guard inputGrowthBytes + moreBytes <= thresholds.socketShare else { return false }
        settleInput(&charge, bufferBytes: receiveBufferBytes.upperBound)
        return true
    }

    package mutating func settleInput(_ charge: inout Int, bufferBytes: Int) {
        inputGrowthBytes -= charge
        charge = max(0, bufferBytes - receiveBufferBytes.lowerBound)
        inputGrowthBytes += charge
    }

    /// - Returns: whether the memory is to be measured now, as the queues may have grown notably.
    package mutating func noteTraffic(byteCount: Int) -> Bool {
        unmeasuredBytes += byteCount
        guard unmeasuredBytes > thresholds.notable else { return false }
        unmeasuredBytes = 0
        return true
    }

    package mutating func record(_ use: SocketUse, limitBytes: Int) {
        thresholds = MemoryThresholds(limit: limitBytes)
        outputBytes = use.queues.reduce(0) { $0 + $1.output }
        unmeasuredBytes = 0
    }
}
