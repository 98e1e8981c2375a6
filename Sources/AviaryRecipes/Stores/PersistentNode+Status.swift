import AviaryClient

extension PersistentNode {
    /// Writes a frequently changing status to the node, only when it has changed, and at most once
    /// per period. Runs until the task is cancelled.
    ///
    /// The node disappears with the session, so its existence already shows that the status is
    /// current, and an unchanged status costs nothing.
    ///
    /// - `read`: returns the status; called immediately, then once per period.
    public func publish(
        every period: Duration = .seconds(5), _ read: () async throws -> String
    ) async throws {
        var published: String?
        while true {
            let status = try await read()
            if status != published { try await setData(Array(status.utf8), .background) }
            published = status
            try await Task.sleep(for: period, clock: .continuous)
        }
    }
}
