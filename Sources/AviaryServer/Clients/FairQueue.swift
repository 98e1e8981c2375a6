import HeapModule

/// Start-time fair queuing: of the clients that wait, the one that has used least goes first. Idle time earns no credit.
struct FairQueue<Client> {
    /// What one client has used.
    struct Account {
        fileprivate var finishTime = 0
    }

    private struct Entry: Comparable {
        let startTime: Int
        let arrival: Int
        let client: Client

        static func < (left: Self, right: Self) -> Bool {
            (left.startTime, left.arrival) < (right.startTime, right.arrival)
        }

        static func == (left: Self, right: Self) -> Bool { left.arrival == right.arrival }
    }

    private var waiting = Heap<Entry>()
    private var arrivals = 0
    /// The start time of the latest turn, in units of work.
    private var virtualTime = 0
    /// The most that one turn is charged, so that a client is not silenced for long after a huge request.
    private let maximumCharge: Int

    init(maximumCharge: Int) { self.maximumCharge = maximumCharge }

    var isEmpty: Bool { waiting.isEmpty }

    mutating func enqueue(_ client: Client, _ account: Account) {
        arrivals += 1
        let startTime = max(virtualTime, account.finishTime)
        waiting.insert(Entry(startTime: startTime, arrival: arrivals, client: client))
    }

    mutating func dequeue() -> Client? { waiting.popMin()?.client }

    /// Records a turn of the client that was dequeued last, or that found the queue empty.
    mutating func charge(_ work: Int, to account: inout Account) {
        virtualTime = max(virtualTime, account.finishTime)
        account.finishTime = virtualTime + min(work, maximumCharge)
    }
}
