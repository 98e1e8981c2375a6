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

    /// The account of a new connection. Its handshake gets a high cost estimate, so that a
    /// reconnect storm queues behind quiet clients.
    static var newAccount: Account { Account(expectedWork: sliceWork / 5) }

    private var queue = FairQueue<ClientConnectionHandler>(maximumCharge: 20 * sliceWork)
    private var usedWork = 0
    private var isSliceDue = false

    var hasBudget: Bool { !isSliceDue && usedWork < Self.sliceWork }

    func enqueue(_ client: ClientConnectionHandler, _ account: Account, on loop: any EventLoop) {
        queue.enqueue(client, account)
        if isSliceDue { return }
        isSliceDue = true
        loop.assumeIsolated().execute { self.runSlice(on: loop) }
    }

    func charge(_ work: Int, to account: inout Account) {
        usedWork += work + Self.workPerTurn
        queue.charge(work + Self.workPerTurn, to: &account)
    }

    private func runSlice(on loop: any EventLoop) {
        usedWork = 0
        while usedWork < Self.sliceWork, let client = queue.dequeue() { client.takeQueuedTurn() }
        if queue.isEmpty {
            isSliceDue = false
        } else {
            loop.yield { self.runSlice(on: loop) }
        }
    }
}
