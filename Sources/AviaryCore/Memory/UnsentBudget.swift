/// Bounds the output that the kernel has yet to send on the client and admin ports, to a sixteenth of the
/// memory limit.
package struct UnsentBudget: Sendable {
    /// One TLS record.
    private static let minimumUnsentBytes = 16 << 10

    private var thresholds = MemoryThresholds(limit: .max)
    private var outputBytes = 0
    private var unmeasuredBytes = 0

    package init() {}

    /// A socket may take an eighth of what is left for output. It is a power of two, so that it seldom
    /// changes.
    package var unsentLimitBytes: Int {
        let bytes = max(Self.minimumUnsentBytes, (thresholds.socketShare - outputBytes) / 8)
        return 1 << (Int.bitWidth - 1 - bytes.leadingZeroBitCount)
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
