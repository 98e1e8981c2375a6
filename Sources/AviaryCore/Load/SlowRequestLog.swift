package import AviaryWire

/// A request that took longer than `slowRequestThreshold`.
package struct SlowRequest: Sendable {
    package let source: LoadSource
    package let waits: Waits
    package let wallMilliseconds: Int64
    /// Nil for an unanswered write of a standalone server, which keeps no copy of the request.
    package var operation: OpCode?
    /// Empty if the request has no path, or it is unknown.
    package var path: [UInt8] = []
    package var requestBytes = 0
    package var replyBytes = 0
    package var zxid: Zxid?
}

/// The slow requests since the last reading: for each cause, the slowest one of each session.
struct SlowRequestLog: Sendable {
    static let maximumPerCause = 32

    let thresholdMilliseconds: Int64
    private var requests: [(cause: WaitCause, request: SlowRequest)] = []
    private var count = 0

    /// - Parameter thresholdMilliseconds: 0 turns the log off.
    init(thresholdMilliseconds: Int64) {
        self.thresholdMilliseconds = thresholdMilliseconds > 0 ? thresholdMilliseconds : .max
    }

    /// - Parameter request: called only if the request is kept.
    mutating func add(
        _ waits: Waits, of session: SessionID, times: Int, _ request: () -> SlowRequest
    ) {
        count += times
        let cause = waits.longest
        var (sameCause, quickest) = (0, Int?.none)
        for index in requests.indices where requests[index].cause == cause {
            if requests[index].request.source.session == session {
                (sameCause, quickest) = (Self.maximumPerCause, index)
                break
            }
            sameCause += 1
            if requests[index].request.waits.total
                <= requests[quickest ?? index].request.waits.total
            {
                quickest = index
            }
        }
        if sameCause < Self.maximumPerCause {
            requests.append((cause, request()))
        } else if let quickest, requests[quickest].request.waits.total < waits.total {
            requests[quickest].request = request()
        }
    }

    mutating func take() -> (requests: [SlowRequest], count: Int) {
        (exchange(&requests, with: []).map(\.request), exchange(&count, with: 0))
    }
}
