import AviaryWire
import Synchronization

/// A node by which this session holds something: a lock, a lead, a place. Made by
/// ``ZooKeeper/hold(_:)``.
///
/// A session's state does not say whether such a node is still there: a server that has lost its
/// leader goes on answering pings and reads while the rest of the ensemble lets the session expire.
/// ``confirm()`` asks through the leader.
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

    /// Asks through the leader whether the node is still there.
    ///
    /// One question serves everything that the session holds: whoever asks while it is under way gets
    /// its answer. If the server is silent for an eighth of the session timeout meanwhile, and there is another, the
    /// client changes servers.
    ///
    /// - Parameter after: an answer will do that is there already, if it was asked for after this
    ///   moment. Who holds several nodes gives the newest confirmation of each, and asks once for all.
    /// - Returns: when the question was sent, or a moment earlier. The node was there then, and the
    ///   ensemble keeps the session for its timeout from there on.
    /// - Throws: `.refused(.noNode)` if the node is gone, also if another has its name. After
    ///   `.connectionLost`, ask again.
    public func confirm(
        after: ContinuousClock.Instant? = nil
    ) async throws(ClientError) -> ContinuousClock.Instant {
        let (sync, exists) = confirmations.question(about: number, after: after)
        let sentAt = try await sync.result(isolation: #isolation, whenCancelled: .stopWaiting).get()
        let stat = try await exists.result(isolation: #isolation, whenCancelled: .stopWaiting).get()
        guard stat?.czxid == node.stat.czxid else {
            throw ClientError(.refused(.noNode), operation: "confirm", path: node.path)
        }
        return sentAt
    }
}

extension ZooKeeper {
    /// Counts a node of this session's among those that are confirmed together, until the result is
    /// dropped. The node itself stays as it is.
    public func hold(_ node: CreatedNode) -> HeldNode {
        HeldNode(node, confirmations)
    }
}

/// Asks the leader about all that a session holds at once.
final class Confirmations: Sendable {
    private struct Question: Sendable {
        let sync: Pending<ContinuousClock.Instant>
        let nodes: [UInt64: Pending<Stat?>]

        /// What was asked about a node, if that is under way, or answered and new enough.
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
        var question: Question?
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
            return state.lastNumber
        }
    }

    func remove(_ number: UInt64) {
        state.withLock { state in
            state.held[number] = nil
            if state.held.isEmpty { state.question = nil }
        }
    }

    /// The last question, if it is about the node and under way or new enough, else a new one.
    ///
    /// The reply to the sync says that this server has everything that was decided; what it answers
    /// after that is as new as the question.
    func question(
        about number: UInt64, after: ContinuousClock.Instant?
    ) -> (Pending<ContinuousClock.Instant>, Pending<Stat?>) {
        state.withLock { state in
            if let question = state.question,
                let node = question.answer(about: number, after: after)
            {
                return (question.sync, node)
            }
            let held = Array(state.held)
            let (sync, nodes) = driver.submit(
                .syncTime(), followedBy: held.map { .exists($0.value) }, isUrgent: true)
            let answers = Dictionary(uniqueKeysWithValues: zip(held.map(\.key), nodes))
            state.question = Question(sync: sync, nodes: answers)
            guard let node = answers[number] else {
                preconditionFailure("a node is counted as long as it is held")
            }
            return (sync, node)
        }
    }
}
