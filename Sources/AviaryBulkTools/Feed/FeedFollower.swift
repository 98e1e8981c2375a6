import ArgumentParser
import AviaryClient
import AviaryCommandLine
import AviaryConfiguration
import AviaryStorage
import NIOCore

/// Receives the messages of the streams that a `FeedFollower` opens.
protocol FeedConsumer: AnyObject {
    /// Where the next stream begins; nil to begin with the tree.
    var cursor: FeedCursor? { get }
    /// - Returns: false to stop following.
    func take(_ message: FeedDecoder.Message, from connection: WordConnection) throws -> Bool
    /// Called whenever the consumer has taken all that has arrived, and when a stream has ended.
    func pause(hasEnded: Bool) throws
    /// Reports a change of server, or a server's problem.
    func report(_ event: String, _ text: String)
}

/// Follows an ensemble's change feed, from whichever of its members can serve the consumer's cursor.
struct FeedFollower {
    /// No server has ever answered.
    struct Unreachable: Error {}

    private enum Outcome {
        case stopped
        case interrupted(String, hasServed: Bool)
        case refused(FeedError, hasServed: Bool)
    }

    private struct Failure {
        let host: Host
        let problem: String
        /// Nil if the member did not refuse the stream, but could not be reached or broke it off.
        let error: FeedError?
    }

    /// If no member serves, the first of these that any has answered is final. Others are retried.
    private static let finalErrors: [FeedError.Kind] = [
        .diverged, .expired, .malformed, .forbidden,
    ]
    private static let retryInterval = Duration.milliseconds(250)
    /// A server sends a progress mark every second.
    private static let silenceLimit = TimeAmount.seconds(5)

    private let hosts: [Host]
    private let words: WordClient
    private let query: FeedQuery

    /// - Throws: an exit code if the options cannot be used.
    init(_ connection: AuthenticatedServers, _ query: FeedQuery) throws {
        let options = try connection.options()
        self.query = query
        words = try WordClient(options.logins())
        let servers: ConnectString
        do throws(ClientError) {
            servers = try ConnectString(options.server)
        } catch {
            throw ToolExit.unusable(error.cause)
        }
        guard servers.chroot == nil else {
            throw ToolExit.unusable("a stream has no chroot; name the servers without a path")
        }
        hosts = servers.hosts.shuffled()
    }

    /// Returns when the consumer stops, or the task is cancelled.
    ///
    /// - Parameter patience: how long to try before the first stream; nil for no limit.
    /// - Throws: a `FeedError` that every member in turn has failed to avoid, or the consumer's error.
    func follow(_ consumer: some FeedConsumer, patience: Duration? = nil) async throws {
        var deadline = patience.map { ContinuousClock.now + $0 }
        var reported: Set<String> = []
        // The attempts since the last stream that served.
        var round: [Failure] = []
        var turn = 0
        while !Task.isCancelled {
            let host = hosts[turn % hosts.count]
            turn += 1
            let outcome = try await stream(from: host, to: consumer)
            try consumer.pause(hasEnded: true)
            let (problem, error, hasServed): (String, FeedError?, Bool)
            switch outcome {
            case .stopped: return
            case .interrupted(let text, let served):
                (problem, error, hasServed) = (text, nil, served)
            case .refused(let refusal, let served):
                (problem, error, hasServed) = (refusal.message, refusal, served)
            }
            if hasServed { (round, reported, deadline) = ([], [], nil) }
            round.append(Failure(host: host, problem: problem, error: error))
            if round.count == hosts.count, let final = Self.finalError(of: round) { throw final }
            if reported.insert("\(host): \(error?.kind.rawValue ?? problem)").inserted {
                consumer.report("retrying", "\(host): \(problem)")
            }
            guard round.count == hosts.count else { continue }
            if let deadline, .now > deadline { throw Unreachable() }
            round = []
            try? await Task.sleep(for: Self.retryInterval)
        }
    }

    /// The final error of a round, if any. It names the members that did not give it, and so may yet serve.
    private static func finalError(of round: [Failure]) -> FeedError? {
        for kind in finalErrors {
            guard let error = round.first(where: { $0.error?.kind == kind })?.error else {
                continue
            }
            let doubts = round.filter { $0.error?.kind != kind }
                .map { "; not confirmed by \($0.host) (\($0.problem))" }
            return FeedError(kind, error.message + doubts.joined())
        }
        return nil
    }

    private func stream(from host: Host, to consumer: some FeedConsumer) async throws -> Outcome {
        var query = query
        query.after = consumer.cursor?.description
        var decoder = FeedDecoder()
        var (hasServed, hasWaited) = (false, false)
        do {
            let connection = try await words.open(
                .feed, query, at: host, silenceLimit: Self.silenceLimit)
            defer { connection.close() }
            while !Task.isCancelled {
                decoder.append(try await connection.read())
                while let message = try decoder.next() {
                    if case .error(let error) = message {
                        let note = error.kind == .forbidden ? connection.loginNote : ""
                        return .refused(
                            FeedError(error.kind, error.message.adding(loginNote: note)),
                            hasServed: hasServed)
                    }
                    if !hasServed, message.provesService {
                        hasServed = true
                        consumer.report("connected", "following \(host)")
                    }
                    if !hasServed, !exchange(&hasWaited, with: true) {
                        let task =
                            query.after == nil
                            ? "is sending its tree to others" : "searches its log"
                        consumer.report("waiting", "waiting while \(host) \(task)")
                    }
                    guard try consumer.take(message, from: connection) else {
                        return .stopped
                    }
                }
                try consumer.pause(hasEnded: false)
            }
            return .stopped
        } catch WordFailure.login(let reason) {
            return .refused(FeedError(.forbidden, "\(host) \(reason)"), hasServed: hasServed)
        } catch WordFailure.connection(.closed) {
            let advice = "; it may need TLS, or run Apache ZooKeeper"
            return .interrupted(
                "closed the connection" + (hasServed ? "" : advice), hasServed: hasServed)
        } catch let failure as WordFailure {
            return .interrupted(failure.description, hasServed: hasServed)
        } catch is FeedDecoder.Unreadable {
            return .interrupted(
                "sends no valid stream; check that this is a client port, and whether it needs TLS",
                hasServed: false)
        }
    }
}

extension FeedDecoder.Message {
    /// False for a mark that a server sends while it is still looking for the cursor, or waiting.
    var provesService: Bool {
        if case .progress(_, let mark) = self { mark.timeMilliseconds != nil } else { true }
    }
}
