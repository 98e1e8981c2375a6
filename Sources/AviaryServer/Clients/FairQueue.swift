import HeapModule

/// Weighted fair queuing: the waiting client with the earliest virtual finish time goes first. A
/// turn is expected to cost what the last one did. Idle time earns no credit.
struct FairQueue<Client> {
    /// One client's usage.
    struct Account {
        fileprivate var finishTime = 0
        fileprivate var expectedWork: Int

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
    /// The start time of the last dequeued client, until it is charged.
    private var dequeuedStartTime: Int?
    /// The most that one turn is charged, so that a client is not starved for long after a huge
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

    /// Records a turn of the client that was dequeued last, or that found the queue empty.
    mutating func charge(_ work: Int, to account: inout Account) {
        let startTime = max(dequeuedStartTime.take() ?? virtualTime, account.finishTime)
        virtualTime = max(virtualTime, startTime)
        account.finishTime = startTime + min(work, maximumCharge)
        // One huge request says little about the next.
        account.expectedWork = min(work, maximumCharge / 10)
    }
}
