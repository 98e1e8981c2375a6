import NIOCore

/// Shares one event loop among its client connections.
///
/// Under light load, requests are served as they are read. Once a time slice is used up,
/// connections are queued, and the loop polls its sockets between slices. A quiet client, a ping or
/// another member therefore waits for only one slice, however many connections are flooding the
/// server.
final class TurnScheduler {
    typealias Account = FairQueue<ClientConnectionHandler>.Account

    /// The work per time slice, in the units of `ServerSettings.maximumTurnWork`: about half a
    /// millisecond.
    private static let sliceWork = 5000
    /// The fixed cost of a turn's system calls.
    private static let workPerTurn = 60
    /// The most work in a light turn: a few small requests.
    private static let lightWork = 2 * workPerTurn
    private static let inputBytesPerWork = 4

    /// The account of a new connection. Its handshake gets a high cost estimate, so that a
    /// reconnect storm queues behind quiet clients.
    static var newAccount: Account { Account(expectedWork: sliceWork / 5) }

    private var queue = FairQueue<ClientConnectionHandler>(maximumCharge: 20 * sliceWork)
    private var usedWork = 0
    private var isSliceDue = false
    private var isInSlice = false

    /// Whether a connection may take its turn as soon as it is read. A light turn costs little more
    /// than queuing it would, so a quiet client never waits behind the queue. That ends for this
    /// slice once such turns have used much more than they were expected to.
    func admits(byteCount: Int, _ account: Account) -> Bool {
        usedWork < Self.sliceWork
            && (!isSliceDue || Self.estimate(byteCount, account) <= Self.lightWork)
    }

    /// A turn costs about as much as the previous one, unless there is more input.
    private static func estimate(_ byteCount: Int, _ account: Account) -> Int {
        max(account.expectedWork, workPerTurn + min(byteCount / inputBytesPerWork, sliceWork))
    }

    func enqueue(
        _ client: ClientConnectionHandler, _ account: Account, byteCount: Int,
        on loop: any EventLoop
    ) {
        var account = account
        account.expectedWork = Self.estimate(byteCount, account)
        queue.enqueue(client, account)
        if isSliceDue { return }
        isSliceDue = true
        loop.assumeIsolated().execute { self.runSlice(on: loop) }
    }

    func charge(_ work: Int, to account: inout Account) {
        if isInSlice || work + Self.workPerTurn > Self.lightWork {
            usedWork += work + Self.workPerTurn
        }
        queue.charge(work + Self.workPerTurn, to: &account)
    }

    private func runSlice(on loop: any EventLoop) {
        (usedWork, isInSlice) = (0, true)
        while usedWork < Self.sliceWork, let client = queue.dequeue() { client.takeQueuedTurn() }
        (usedWork, isInSlice) = (0, false)
        if queue.isEmpty {
            isSliceDue = false
        } else {
            loop.yield { self.runSlice(on: loop) }
        }
    }
}
