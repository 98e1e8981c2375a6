import HeapModule

/// Weighted fair queuing: the waiting client with the earliest virtual finish time is served first.
/// A client's next turn is estimated to cost as much as its previous turn. Idle time earns no
/// credit.
struct FairQueue<Client> {
    /// One client's usage.
    struct Account {
        fileprivate var finishTime = 0
        var expectedWork: Int

        init(expectedWork: Int = 0) { self.expectedWork = expectedWork }
    }

    private struct Entry: Comparable {
        let startTime: Int
        let finishTime: Int
        let arrival: Int
        let client: Client

        static func < (left: Self, right: Self) -> Bool {
            (left.finishTime, left.arrival) < (right.finishTime, right.arrival)
        }

        static func == (left: Self, right: Self) -> Bool { left.arrival == right.arrival }
    }

    private var waiting = Heap<Entry>()
    private var arrivals = 0
    /// The start time of the latest turn, in units of work.
    private var virtualTime = 0
    /// The virtual start time of the last dequeued client; nil once that client has been charged.
    private var dequeuedStartTime: Int?
    /// The maximum charge for one turn, so that a client is not starved for long after a huge
    /// request.
    private let maximumCharge: Int

    init(maximumCharge: Int) { self.maximumCharge = maximumCharge }

    var isEmpty: Bool { waiting.isEmpty }

    mutating func enqueue(_ client: Client, _ account: Account) {
        arrivals += 1
        let startTime = max(virtualTime, account.finishTime)
        waiting.insert(
            Entry(
                startTime: startTime, finishTime: startTime + account.expectedWork,
                arrival: arrivals, client: client))
    }

    mutating func dequeue() -> Client? {
        let next = waiting.popMin()
        dequeuedStartTime = next?.startTime
        return next?.client
    }

    /// Charges a client for a turn. The client was either dequeued last, or served immediately
    /// without queuing.
    mutating func charge(_ work: Int, to account: inout Account) {
        let startTime = max(dequeuedStartTime.take() ?? virtualTime, account.finishTime)
        virtualTime = max(virtualTime, startTime)
        account.finishTime = startTime + min(work, maximumCharge)
        // Cap the estimate, because one huge request is a poor predictor of the next request.
        account.expectedWork = min(work, maximumCharge / 10)
    }
}
