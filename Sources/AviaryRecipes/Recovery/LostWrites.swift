import AviaryClient

/// Counts how often one write was sent without a reply. A server closes the connection instead of
/// refusing a request above its `jute.maxbuffer`, so such a write would be retried for ever.
struct LostWrites {
    private static let maximumCount = 10

    private var count = 0

    /// Counts the error if it is a lost reply.
    ///
    /// - Returns: whether the write may be sent again.
    mutating func allowsRetry(after error: ClientError) -> Bool {
        if error.outcome == .unknown { count += 1 }
        return count < Self.maximumCount
    }
}

extension ZooKeeper {
    /// Like `retrying`, for a write of the caller's data, which may be too large for the servers.
    @discardableResult
    func retryingWrite<Result>(
        conflicts: [ZooKeeperError] = [], _ body: () async throws(ClientError) -> Result
    ) async throws(ClientError) -> Result {
        var (retry, lost) = (Retry(self), LostWrites())
        while true {
            do throws(ClientError) {
                return try await body()
            } catch {
                guard lost.allowsRetry(after: error) else { throw error }
                try await retry.wait(after: error, conflicts: conflicts)
            }
        }
    }
}
