import AviaryWire
import Synchronization

/// A handle for a submitted request and its eventual reply.
///
/// Dropping it does not cancel the request.
public struct Pending<Reply: Sendable>: Sendable {
    private let cell: ReplyCell<Reply>
    private let sequence: UInt64
    private let driver: Driver

    init(cell: ReplyCell<Reply>, sequence: UInt64, driver: Driver) {
        self.cell = cell
        self.sequence = sequence
        self.driver = driver
    }

    /// Waits for the reply. Cancelling the task withdraws the request if it has not been sent, and
    /// otherwise only stops waiting.
    ///
    /// On an actor, tasks that received an earlier event or reply resume first, even if this reply
    /// has already arrived.
    public var value: Reply {
        get async throws(ClientError) {
            try await result(isolation: #isolation).get()
        }
    }

    /// When the request was sent, or slightly earlier; nil until a server has replied.
    ///
    /// If the request went through the leader, as every write does, the session was alive at that
    /// time and cannot expire until one session timeout later.
    public var sentAt: ContinuousClock.Instant? { cell.sentAt }

    var isSettled: Bool { cell.result != nil }

    var hasFailed: Bool {
        if case .failure = cell.result { true } else { false }
    }

    /// Waits for the result. The closure stays on the caller's actor only because it captures
    /// `isolation`. Hopping off the actor and back could reorder tasks.
    func result(
        isolation: isolated (any Actor)?, whenCancelled reaction: Reaction = .withdraw
    ) async -> Result<Reply, ClientError> {
        if isolation == nil, let result = cell.result { return result }
        let waiter = Rendezvous<Result<Reply, ClientError>>()
        return await withTaskCancellationHandler {
            _ = isolation
            if let result = cell.wait(waiter) {
                waiter.give(result)
            } else if reaction == .stopWaiting, Task.isCancelled {
                cell.abandon(waiter)
            }
            return await waiter.value
        } onCancel: {
            switch reaction {
            case .withdraw: driver.cancel(sequence)
            case .stopWaiting: cell.abandon(waiter)
            case .keepWaiting: break
            }
        }
    }

    /// What happens when a waiting task is cancelled.
    enum Reaction {
        /// Withdraws the request, for all waiters.
        case withdraw
        /// Stops this task's wait; other waiters are unaffected.
        case stopWaiting
        /// Keeps waiting for the reply.
        case keepWaiting
    }
}

/// Receives a request's reply or failure.
protocol ReplySink: AnyObject, Sendable {
    /// - Parameter body: the reply's bytes after the header.
    func reply(
        _ header: ReplyHeader, _ body: RawSpan, sentAt: ContinuousClock.Instant,
        from driver: Driver)
    func fail(_ code: ClientError.Code, _ outcome: ClientError.Outcome, detail: String?)
}

/// Holds a request's result and its waiters.
final class ReplyCell<Reply: Sendable>: ReplySink {
    typealias Outcome = Result<Reply, ClientError>

    private enum State {
        case new
        case awaited(Rendezvous<Outcome>)
        /// Awaited by several tasks, which is rare.
        case awaitedByMany([Rendezvous<Outcome>])
        case done(Outcome, sentAt: ContinuousClock.Instant?)
    }

    private let request: Request<Reply>
    private let watch: WatchQueue?
    private let measurement: Measurement
    private let state = Mutex(State.new)

    init(_ request: Request<Reply>, watch: WatchQueue?) {
        self.request = request
        self.watch = watch
        measurement = Measurement(request.operation)
    }

    var result: Outcome? {
        state.withLock { state in
            if case .done(let outcome, _) = state { outcome } else { nil }
        }
    }

    var sentAt: ContinuousClock.Instant? {
        state.withLock { state in
            if case .done(_, let sentAt) = state { sentAt } else { nil }
        }
    }

    /// - Returns: the result if it is available, in which case the waiter is not registered.
    func wait(_ waiter: Rendezvous<Outcome>) -> Outcome? {
        state.withLock { state in
            switch state {
            case .new: state = .awaited(waiter)
            case .awaited(let first): state = .awaitedByMany([first, waiter])
            case .awaitedByMany(let waiters): state = .awaitedByMany(waiters + [waiter])
            case .done(let outcome, _): return outcome
            }
            return nil
        }
    }

    /// Cancels one waiter, leaving the others waiting.
    func abandon(_ waiter: Rendezvous<Outcome>) {
        let wasWaiting = state.withLock { state in
            switch state {
            case .awaited(let only) where only === waiter: state = .new
            case .awaitedByMany(let waiters) where waiters.contains { $0 === waiter }:
                state = .awaitedByMany(waiters.filter { $0 !== waiter })
            case .new, .awaited, .awaitedByMany, .done: return false
            }
            return true
        }
        if wasWaiting { waiter.give(.failure(error(.cancelled))) }
    }

    func reply(
        _ header: ReplyHeader, _ body: RawSpan, sentAt: ContinuousClock.Instant,
        from driver: Driver
    ) {
        if header.error != 0, header.error != request.expectedError {
            let isMissing = header.error == ZooKeeperError.noNode.rawValue
            let detail = isMissing ? request.operation.missing(driver.chroot) : nil
            finish(.failure(error(.init(serverCode: header.error), detail: detail)), sentAt)
            return
        }
        var context = ReplyContext(
            error: header.error, zxid: header.zxid, sentAt: sentAt, chroot: driver.chroot)
        if let watch {
            let path = request.operation.path ?? .root
            context.watch = Watch(path: path, token: WatchToken(queue: watch, driver: driver))
        }
        var reader = JuteReader(body)
        do throws(WireError) {
            finish(judge(try request.decode(&reader, context)), sentAt)
        } catch {
            finish(.failure(self.error(.protocolViolation, unreadable)))
        }
    }

    func fail(_ code: ClientError.Code, _ outcome: ClientError.Outcome, detail: String?) {
        finish(.failure(error(code, outcome, detail: detail)))
    }

    private func judge(_ reply: Reply) -> Outcome {
        switch request.complaint?(reply) {
        case nil: .success(reply)
        case .unreadable?: .failure(error(.protocolViolation, unreadable))
        case .refused(let index, let code)?:
            .failure(error(.init(serverCode: code), failedOperation: index))
        }
    }

    /// The outcome to report if the reply is malformed.
    private var unreadable: ClientError.Outcome {
        request.operation.opCode.changesData ? .unknown : .notDone
    }

    private func error(
        _ code: ClientError.Code, _ outcome: ClientError.Outcome = .notDone,
        failedOperation: Int? = nil, detail: String? = nil
    ) -> ClientError {
        ClientError(
            code, outcome, operation: request.operation.name, path: request.operation.path,
            failedOperation: failedOperation, detail: detail)
    }

    private func finish(_ outcome: Outcome, _ sentAt: ContinuousClock.Instant? = nil) {
        let before = state.withLock { state -> State in
            let before = state
            if case .done = before { return before }
            // Whoever sees the result must also see its measurement.
            measurement.end(outcome)
            state = .done(outcome, sentAt: sentAt)
            return before
        }
        switch before {
        case .new, .done: break
        case .awaited(let waiter): waiter.give(outcome)
        case .awaitedByMany(let waiters): for waiter in waiters { waiter.give(outcome) }
        }
    }
}
