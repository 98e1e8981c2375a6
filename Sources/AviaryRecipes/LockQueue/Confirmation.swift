import AviaryClient
import Synchronization

/// When the ensemble's leader last confirmed that a session holds something exclusively, and so how
/// long no other session can hold it.
final class Confirmation: Sendable {
    /// The number of confirmations per session timeout.
    static let countInTimeout = 6

    private let timeout: Duration
    private let latest: Mutex<ContinuousClock.Instant>

    init(_ zk: ZooKeeper, at first: ContinuousClock.Instant) {
        timeout = zk.negotiatedTimeout
        latest = Mutex(first)
    }

    private var deadline: ContinuousClock.Instant { latest.withLock { $0 } + timeout / 2 }

    var isValid: Bool { .now < deadline }

    /// Waits until the last confirmation is too old.
    ///
    /// - Returns: false if the task was cancelled first.
    func untilExpired() async -> Bool {
        while !Task.isCancelled {
            if !isValid { return true }
            await sleep(until: deadline)
        }
        return false
    }

    /// Confirms periodically until the task is cancelled.
    ///
    /// - Parameter confirm: given the last confirmation, checks through the leader and returns the
    ///   new one. A session's holders share one check, by reusing a result after that instant.
    func renew(
        _ confirm: (ContinuousClock.Instant) async throws(ClientError) -> ContinuousClock.Instant
    ) async throws(ClientError) {
        while true {
            let last = latest.withLock { $0 }
            await sleep(until: last + timeout / Self.countInTimeout)
            if Task.isCancelled { return }
            do throws(ClientError) {
                let confirmed = try await confirm(last)
                latest.withLock { $0 = max($0, confirmed) }
            } catch {
                if Task.isCancelled { return }
                throw error
            }
        }
    }
}
