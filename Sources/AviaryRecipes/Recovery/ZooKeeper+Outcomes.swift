import AviaryClient

extension ZooKeeper {
    /// Whether a conditional write whose reply was lost is known not to have been applied: the node
    /// is unchanged after a sync, or its only change wrote other data.
    ///
    /// The opposite cannot be shown, because another client may have written the same data.
    ///
    /// - Parameters:
    ///   - data: what the write would have stored.
    ///   - version: the version that the write required; nil if it created the node.
    func isKnownNotApplied(
        _ error: ClientError, to path: Path, _ data: [UInt8]?, version: Int32?
    ) async -> Bool {
        // After a timeout or a cancellation, the caller does not want to wait.
        guard error.code == .connectionLost else { return false }
        do throws(ClientError) {
            let node = try await retrying { () throws(ClientError) in
                try await linearizable(.getData(path))
            }
            return node.stat.version == version
                || node.stat.version == (version ?? -1) &+ 1 && node.data != data ?? []
        } catch {
            return error.refusal == .noNode && version == nil
        }
    }
}
