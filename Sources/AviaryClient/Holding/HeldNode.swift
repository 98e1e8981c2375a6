import AviaryWire
import NIOCore
import Synchronization

/// A node through which this session owns something, such as a lock, leadership or a membership.
/// Created by ``ZooKeeper/hold(_:)``.
///
/// The session state does not prove that the node still exists: a server that has lost its leader
/// keeps answering pings and reads while the rest of the ensemble expires the session.
/// ``confirm(after:)`` checks through the leader.
public final class HeldNode: Sendable {
    public let node: CreatedNode
    private let number: UInt64
    private let confirmations: Confirmations

    init(_ node: CreatedNode, _ confirmations: Confirmations) {
        self.node = node
        self.confirmations = confirmations
        number = confirmations.add(node.path)
    }

    deinit {
        confirmations.remove(number)
    }

    /// Checks through the leader that the node still exists.
    ///
    /// One check covers all nodes that the session holds, and concurrent callers share its result.
    /// If the server does not respond in time, 2.25 s with the default session timeout, the client
    /// switches to another server, if there is one. The check overtakes requests that the client
    /// has not sent yet.
    ///
    /// - Parameter after: allows reusing a completed check that was sent after this instant. A
    ///   caller that holds several nodes passes each node's latest confirmation, so that one check
    ///   serves them all.
    /// - Returns: the time at which the check was sent, or slightly earlier. The node existed at
    ///   that time, and the session cannot expire until one session timeout later.
    /// - Throws: `.refused(.noNode)` if the node was deleted, even if it has been recreated. Retry
    ///   after `.connectionLost`.
    public func confirm(
        after: ContinuousClock.Instant? = nil
    ) async throws(ClientError) -> ContinuousClock.Instant {
        let (sync, exists) = confirmations.probe(about: number, after: after)
        let sentAt = try await sync.result(isolation: #isolation, whenCancelled: .stopWaiting).get()
        let stat = try await exists.result(isolation: #isolation, whenCancelled: .stopWaiting).get()
        guard stat?.czxid == node.stat.czxid else {
            throw ClientError(.refused(.noNode), operation: "confirm", path: node.path)
        }
        return sentAt
    }
}

extension ZooKeeper {
    /// Adds one of this session's nodes to the set that is confirmed together, until the returned
    /// handle is dropped. The node itself is not modified.
    public func hold(_ node: CreatedNode) -> HeldNode {
        HeldNode(node, confirmations)
    }

    /// Whether the session has a ``HeldNode``.
    package var isHolding: Bool { driver.state.withLock { $0.session.isHolding } }

    /// See `SessionTimers`.
    package var holderTimers:
        (lease: Duration, confirmationInterval: Duration, maximumGrantAge: Duration)
    {
        let timers = driver.state.withLock { $0.session.timers }
        return (
            Duration(timers.lease), Duration(timers.confirmationInterval),
            Duration(timers.maximumGrantAge)
        )
    }

    /// The time since a reply last arrived without queueing on the link.
    package var timeSincePromptReply: Duration {
        Duration(NIODeadline.now() - driver.state.withLock { $0.session.window.lastPromptReply })
    }

    /// How many more requests the session accepts, and how many reply bytes its link has recently
    /// delivered without a queue building up.
    package var capacity: (requests: Int, replyBytes: Int) {
        driver.state.withLock {
            (
                $0.session.settings.configuration.maximumOutstanding - $0.session.outstanding,
                $0.session.window.replyLimitBytes
            )
        }
    }
}

/// Confirms all nodes that a session holds with a single sync.
final class Confirmations: Sendable {
    private struct SyncProbe: Sendable {
        let sync: Pending<ContinuousClock.Instant>
        let nodes: [UInt64: Pending<Stat?>]

        /// The latest check of a node, if that check is still in flight or is recent enough to
        /// reuse.
        func answer(
            about number: UInt64, after: ContinuousClock.Instant?
        ) -> Pending<Stat?>? {
            guard let node = nodes[number] else { return nil }
            if !sync.isSettled { return node }
            guard let after, !sync.hasFailed, !node.hasFailed, let sentAt = sync.sentAt else {
                return nil
            }
            return sentAt > after ? node : nil
        }
    }

    private struct State: Sendable {
        var held: [UInt64: Path] = [:]
        var lastNumber: UInt64 = 0
        var probe: SyncProbe?
    }

    private let driver: Driver
    private let state = Mutex(State())

    init(_ driver: Driver) {
        self.driver = driver
    }

    func add(_ path: Path) -> UInt64 {
        state.withLock { state in
            state.lastNumber += 1
            state.held[state.lastNumber] = path
            driver.state.withLock { $0.session.isHolding = true }
            return state.lastNumber
        }
    }

    func remove(_ number: UInt64) {
        state.withLock { state in
            state.held[number] = nil
            guard state.held.isEmpty else { return }
            state.probe = nil
            driver.state.withLock { $0.session.isHolding = false }
        }
    }

    /// Starts a check ahead of a large request, unless one is recent. No check can overtake that
    /// request once it is being sent, so it should start with a fresh confirmation.
    func prepare(for operation: Operation) {
        guard operation.byteCount >= SendWindow.initial.requestBytes else { return }
        let recent = Duration(driver.state.withLock { $0.session.timers.queueingDelay }) / 8
        state.withLock { state in
            guard let number = state.held.keys.max() else { return }
            _ = probe(about: number, after: .now - recent, in: &state)
        }
    }

    /// Reuses the last check if it covers the node and is in flight or recent enough; otherwise
    /// starts a new one.
    ///
    /// After the sync, the server has applied every committed transaction, so the reads that follow
    /// are at least as recent as the sync.
    func probe(
        about number: UInt64, after: ContinuousClock.Instant?
    ) -> (Pending<ContinuousClock.Instant>, Pending<Stat?>) {
        state.withLock { probe(about: number, after: after, in: &$0) }
    }

    private func probe(
        about number: UInt64, after: ContinuousClock.Instant?, in state: inout State
    ) -> (Pending<ContinuousClock.Instant>, Pending<Stat?>) {
        if let probe = state.probe, let node = probe.answer(about: number, after: after) {
            return (probe.sync, node)
        }
        let held = Array(state.held)
        let (sync, nodes) = driver.submit(
            .syncTime(), followedBy: held.map { .exists($0.value) }, pacing: .urgent)
        let answers = Dictionary(uniqueKeysWithValues: zip(held.map(\.key), nodes))
        state.probe = SyncProbe(sync: sync, nodes: answers)
        guard let node = answers[number] else {
            preconditionFailure("a node is counted as long as it is held")
        }
        return (sync, node)
    }
}
