import AviaryClient

extension ZooKeeper {
    /// Whether a conditional write whose reply was lost is known not to have been applied: the node
    /// is unchanged after a sync, or its only change wrote other data.
    ///
    /// It is never certain that the write was applied, because another client may have written the
    /// same data. A missing or recreated node is inconclusive too, because the written node may
    /// have been deleted since.
    ///
    /// - Parameters:
    ///   - data: the data that the write would have stored.
    ///   - version: the version that the write required; nil if it created the node.
    ///   - seen: the session's `lastZxid` before the write was sent.
    func isKnownNotApplied(
        _ error: ClientError, to path: Path, _ data: [UInt8]?, version: Int32?, sentAfter seen: Zxid
    ) async -> Bool {
        // Check only after a connection loss. After a timeout or cancellation, the caller should
        // not have to wait for another read.
        guard error.code == .connectionLost, let version else { return false }
        let node = try? await retrying { () throws(ClientError) in
            try await linearizable(.getData(path))
        }
        guard let node, node.stat.czxid <= seen else { return false }
        return node.stat.version == version
            || node.stat.version == version &+ 1 && node.data != data ?? []
    }
}
