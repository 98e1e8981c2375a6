public import AviaryClient

/// Lets only one of many processes run a task in each period, such as once a day.
///
/// Layout: a node whose modification time records when a process last passed the gate. Writes: one
/// per period, plus one per process and period to read the leader's clock. Notifications: none.
public struct PeriodicGate: Sendable {
    public let path: Path
    private let zk: ZooKeeper
    private let period: Duration

    public init(_ zk: ZooKeeper, at path: Path, every period: Duration) {
        self.zk = zk
        self.path = path
        self.period = period
    }

    /// The result of an attempt.
    public enum Passage: Hashable, Sendable {
        /// This process may do the work. No other process passes for one period.
        case passed
        /// Another process has passed the gate in this period. The value is the time until the gate
        /// opens again.
        case closed(Duration)
    }

    /// Passes the gate if a period has elapsed since it was last passed, by the leader's clock.
    ///
    /// - Throws: ``RecipeError/outcomeUnknown(_:)`` if the write may have been applied without a reply. In
    ///   that case it is possible that no process does the work in this period.
    public func pass() async throws -> Passage {
        var retry = Retry(zk)
        while true {
            // The process that creates the gate is the first to pass.
            let node = try await zk.readIfExists(.getData(path), scope: .request)
            if let node {
                do throws(ClientError) {
                    let rest =
                        period - .milliseconds(try await zk.leaderTime(in: path) - node.stat.mtime)
                    if rest > .zero { return .closed(rest) }
                } catch {
                    try await retry.wait(after: error, conflicts: [.noNode])
                    continue
                }
            }
            let data = node?.isNull == true ? nil : node?.data ?? []
            if try await zk.compareAndSet(path, data, replacing: node?.stat, &retry) {
                return .passed
            }
        }
    }

    /// Runs `body` each time that this process passes the gate, until the task is cancelled or
    /// `body` throws. If a lost reply leaves it unknown whether this process passed, the period is
    /// skipped and a notice is logged.
    public func run(_ body: () async throws -> Void) async throws {
        while true {
            switch try await zk.withRetries(RetryPolicy(), passOrReport) {
            case .passed: try await body()
            case .closed(let rest): try await Task.sleep(for: rest, clock: .continuous)
            }
        }
    }

    private func passOrReport() async throws -> Passage {
        do {
            return try await pass()
        } catch RecipeError.outcomeUnknown(let cause) {
            zk.notice("a reply was lost, so a period may be skipped", about: path)
            throw RecipeError.outcomeUnknown(cause)
        }
    }
}
