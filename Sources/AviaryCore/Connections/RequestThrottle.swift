/// Counts pending requests, and decides when to stop reading from a connection. Requests are never
/// rejected because of load: reading resumes when some requests have completed.
///
/// Source: RequestThrottler and ZooKeeperServer.shouldThrottle, ZooKeeper 3.9.5. The bounds in bytes
/// are Aviary's own.
struct RequestThrottle: Sendable {
    /// The memory that a request needs.
    struct Demand: Sendable {
        var frameBytes = 0
        /// The expected size of its reply; estimated only while the buffers are full.
        var replyBytes = 0
    }

    private static let smallFrameBytes = 4096

    private let settings: ServerSettings
    /// The number of requests queued behind an earlier request on the same connection, and not in
    /// flight themselves.
    private(set) var parkedCount = 0
    /// Connections with at least one pending request.
    private(set) var waitingConnectionCount = 0
    /// The sum of all connections' `waitingCost`.
    private(set) var outstandingCost = 0
    /// The sum of all connections' `expectedReplyBytes`.
    private(set) var expectedReplyBytes = 0
    /// Bytes of writes and syncs in flight.
    private var inFlightBytes = 0
    /// Bytes of large writes in flight.
    private(set) var largeBytes = 0
    /// Connections whose reads are paused.
    var held: [ConnectionID] = []

    init(_ settings: ServerSettings) { self.settings = settings }

    /// Queues a request behind the connection's other pending requests.
    mutating func wait(_ next: ConnectionFlow.Waiting, on connection: inout Connection) {
        if case .inFlight(let cost) = next { inFlightBytes += cost } else { parkedCount += 1 }
        outstandingCost += next.cost
        expectedReplyBytes += next.expectedReplyBytes
        if isLarge(next.cost) { largeBytes += next.cost }
        if connection.flow.waiting.isEmpty { waitingConnectionCount += 1 }
        connection.flow.wait(next)
    }

    mutating func popWaiting(on connection: inout Connection) -> ConnectionFlow.Waiting? {
        guard let first = connection.flow.popWaiting() else { return nil }
        if case .inFlight(let cost) = first { inFlightBytes -= cost } else { parkedCount -= 1 }
        outstandingCost -= first.cost
        expectedReplyBytes -= first.expectedReplyBytes
        if isLarge(first.cost) { largeBytes -= first.cost }
        if connection.flow.waiting.isEmpty { waitingConnectionCount -= 1 }
        return first
    }

    /// Whether a request would exceed the byte limit for large requests in flight.
    @inline(__always)
    func isTooLarge(_ bytes: Int) -> Bool {
        isLarge(bytes) && largeBytes + bytes > settings.largeRequestMaximumBytes
    }

    /// Whether a connection's next frame has to wait.
    ///
    /// - Parameters:
    ///   - waitingCost: the bytes of the connection's pending requests and their expected replies;
    ///     nil if it has no pending request.
    ///   - outstanding: the number of requests on the whole server.
    ///   - isFull: whether the buffers have used up their budget.
    @inline(__always)
    func holds(_ demand: Demand, waitingCost: Int?, outstanding: Int, isFull: Bool) -> Bool {
        let limit = settings.requestThrottleMaxRequests
        if limit > 0 && outstanding >= limit { return true }
        // An idle connection may always send one small request.
        guard let waitingCost else {
            return isFull && demand.replyBytes > Self.smallFrameBytes
                || demand.frameBytes > Self.smallFrameBytes
                    && inFlightBytes > 2 * settings.writeWindowBytes
        }
        return isFull || outstanding > settings.globalOutstandingLimit
            || inFlightBytes > settings.writeWindowBytes
            || waitingCost > settings.maximumWaitingBytes
    }

    @inline(__always)
    private func isLarge(_ bytes: Int) -> Bool {
        settings.largeRequestThresholdBytes > 0 && bytes > settings.largeRequestThresholdBytes
    }
}
