import AviaryClient

extension ZooKeeper {
    /// Whether a conditional write whose reply was lost is known not to have been applied: the node
    /// is unchanged after a sync, or its only change wrote other data.
    ///
    /// The opposite cannot be shown, because another client may have written the same data. Nor does
    /// a missing or newer node show anything: the one that was written may have been deleted since.
    ///
    /// - Parameters:
    ///   - data: what the write would have stored.
    ///   - version: the version that the write required; nil if it created the node.
    ///   - seen: the session's `lastZxid` before the write was sent.
    func isKnownNotApplied(
        _ error: ClientError, to path: Path, _ data: [UInt8]?, version: Int32?, sentAfter seen: Zxid
    ) async -> Bool {
        // After a timeout or a cancellation, the caller does not want to wait.
        guard error.code == .connectionLost, let version else { return false }
        let node = try? await retrying { () throws(ClientError) in
            try await linearizable(.getData(path))
        }
        guard let node, node.stat.czxid <= seen else { return false }
        return node.stat.version == version
            || node.stat.version == version &+ 1 && node.data != data ?? []
    }
}
