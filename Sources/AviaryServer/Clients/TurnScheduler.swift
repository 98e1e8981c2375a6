import AviaryCore
import AviarySystem
import NIOCore

/// Shares one event loop among its client connections.
///
/// Under light load, requests are served as they are read, and output is sent as it is produced.
/// Once a time slice is used up, connections are queued, and the loop polls its sockets between
/// slices. A quiet client, a ping or another member therefore waits for only one slice, however many
/// connections are flooding the server.
final class TurnScheduler {
    typealias Account = FairQueue<ClientConnectionHandler>.Account

    /// The work per time slice, in the units of `ServerSettings.maximumTurnWork`: about half a
    /// millisecond.
    private static let sliceWork = 5000
    /// With less, the system calls between two slices would dominate.
    private static let minimumBudget = sliceWork / 4
    /// The fixed cost of a turn's system calls.
    private static let workPerTurn = 60
    /// The most work in a light turn: a few small requests.
    private static let lightWork = 2 * workPerTurn
    private static let inputBytesPerWork = 4
    private static let workPerRecord = 8

    /// The account of a new connection. Its handshake gets a high cost estimate, so that a
    /// reconnect storm queues behind quiet clients.
    static var newAccount: Account { Account(expectedWork: sliceWork / 5) }

    private var queue = FairQueue<ClientConnectionHandler>(maximumCharge: 20 * sliceWork)
    private var usedWork = 0
    private(set) var isSliceDue = false
    private var isInSlice = false
    /// Whether the loop has read a client's socket since the last slice.
    private var hasPolled = false
    private var collectOutput: (() -> Void)?
    private let loop: any EventLoop
    private let hasSiblings: Bool
    /// This loop's part of `sliceWork`. Client loops wait for each other at the lock, and for a core
    /// if they share one, so they divide a slice among them while connections are queued.
    private let budget: Int

    init(on loop: any EventLoop, clientLoopCount: Int) {
        self.loop = loop
        hasSiblings = clientLoopCount > 1
        budget = max(Self.sliceWork / clientLoopCount, Self.minimumBudget)
    }

    // MARK: Input

    /// Whether a connection may take its turn as soon as it is read. A light turn costs little more
    /// than queuing it would, so a quiet client never waits behind the queue. That ends for this
    /// slice once such turns have used much more than they were expected to.
    func admits(byteCount: Int, _ account: Account) -> Bool {
        hasPolled = true
        guard isSliceDue else { return usedWork < Self.sliceWork }
        return usedWork < budget && Self.estimate(byteCount, account) <= Self.lightWork
    }

    /// A turn costs about as much as the previous one, unless there is more input.
    private static func estimate(_ byteCount: Int, _ account: Account) -> Int {
        max(account.expectedWork, workPerTurn + min(byteCount / inputBytesPerWork, sliceWork))
    }

    func enqueue(_ client: ClientConnectionHandler, _ account: Account, inputBytes: Int) {
        enqueue(client, account, expectedWork: Self.estimate(inputBytes, account))
    }

    // MARK: Output

    /// The most output that a connection may send without a turn. As with input, only light work
    /// overtakes the queue.
    func outputLimit(isEncrypted: Bool) -> Int {
        if usedWork >= budget { return 0 }
        return isSliceDue
            ? (Self.lightWork - Self.workPerTurn) * Self.outputBytesPerWork(isEncrypted) : .max
    }

    /// Charges the current slice for output that is sent without a turn.
    func charge(outputBytes: Int, isEncrypted: Bool) {
        if outputBytes > 0 { usedWork += Self.estimate(outputBytes: outputBytes, isEncrypted) }
    }

    func enqueue(
        _ client: ClientConnectionHandler, _ account: Account, outputBytes: Int, isEncrypted: Bool
    ) {
        let work = Self.estimate(outputBytes: outputBytes, isEncrypted)
        enqueue(client, account, expectedWork: min(work, Self.sliceWork))
    }

    private static func estimate(outputBytes: Int, _ isEncrypted: Bool) -> Int {
        workPerTurn + outputBytes / outputBytesPerWork(isEncrypted)
    }

    /// With TLS, this assumes the worst case: small watch events, each in a record of its own.
    private static func outputBytesPerWork(_ isEncrypted: Bool) -> Int {
        isEncrypted ? 8 : ServerCore.bytesPerWork
    }

    static func copyingWork(_ byteCount: Int) -> Int { byteCount / ServerCore.bytesPerWork }

    static func encryptionWork(_ byteCount: Int, records: Int) -> Int {
        records * workPerRecord + copyingWork(byteCount)
    }

    /// Postpones the collection of new output while a slice is due. NIO polls only when it has no
    /// tasks, so collections that other threads keep requesting would starve the sockets.
    func beforeNextSlice(_ collect: @escaping () -> Void) { collectOutput = collect }

    // MARK: Slices

    func charge(_ work: Int, to account: inout Account) {
        if isInSlice || work + Self.workPerTurn > Self.lightWork {
            usedWork += work + Self.workPerTurn
        }
        queue.charge(work + Self.workPerTurn, to: &account)
    }

    private func enqueue(_ client: ClientConnectionHandler, _ account: Account, expectedWork: Int) {
        var account = account
        account.expectedWork = expectedWork
        queue.enqueue(client, account)
        if isSliceDue { return }
        isSliceDue = true
        if hasPolled { loop.assumeIsolated().execute(runSlice) } else { loop.yield(then: runSlice) }
    }

    private func runSlice() {
        usedWork = 0
        collectOutput.take()?()
        (usedWork, isInSlice) = (0, true)
        while usedWork < budget, let client = queue.dequeue() { client.takeQueuedTurn() }
        (usedWork, isInSlice, hasPolled) = (0, false, false)
        // Otherwise a loop that shares this core would wait milliseconds for the kernel's next tick.
        if hasSiblings { Processors.yield() }
        if queue.isEmpty { isSliceDue = false } else { loop.yield(then: runSlice) }
    }
}
