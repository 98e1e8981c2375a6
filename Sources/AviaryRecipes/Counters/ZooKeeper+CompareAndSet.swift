import AviaryClient

extension ZooKeeper {
    /// Writes a persistent node if its version still matches `old`, or creates the node if `old` is
    /// nil. The write is applied at most once.
    ///
    /// - Returns: false, after backing off, if nothing was written and the caller should read again.
    /// - Throws: ``RecipeError/outcomeUnknown(_:)``, or the client's error.
    func compareAndSet(_ path: Path, _ data: [UInt8]?, replacing old: Stat?, _ retry: inout Retry)
        async throws -> Bool
    {
        let seen = lastZxid
        do throws(ClientError) {
            if let old {
                try await setData(path, data, version: old.version)
            } else {
                _ = try await withParents(of: path, .persistent) { () throws(ClientError) in
                    try await create(path, data)
                }
            }
            return true
        } catch {
            if error.outcome == .unknown,
                await !isKnownNotApplied(
                    error, to: path, data, version: old?.version, sentAfter: seen)
            {
                throw RecipeError.outcomeUnknown(error)
            }
            try await retry.wait(
                after: error, conflicts: old == nil ? [.nodeExists] : [.badVersion, .noNode])
            return false
        }
    }
}
