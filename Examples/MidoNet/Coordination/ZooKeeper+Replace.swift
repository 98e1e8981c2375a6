import AviaryClient
import AviaryRecipes

extension ZooKeeper {
    /// Puts a text into a node that outlives who wrote it, or removes the node if there is none.
    ///
    /// If the node is not as it was seen, or the lead lost, nothing happens: whoever decides then will see
    /// what there is, and decide again.
    ///
    /// - Returns: whether the node is surely another by now, by whomever.
    @discardableResult
    func replace(
        _ seen: CachedNode?, with text: String?, at path: Path, while grant: Grant
    ) async throws -> Bool {
        if seen?.text == text { return false }
        var multi = Multi()
        grant.fence(&multi)
        switch (seen, text) {
        case (nil, let text?): multi.create(path, text)
        case (let seen?, let text?): multi.setData(path, text, version: seen.stat.version)
        case (let seen?, nil): multi.delete(path, version: seen.stat.version)
        case (nil, nil): return false
        }
        do throws(ClientError) {
            try await self.multi(multi)
        } catch {
            // All is read again behind the next connection.
            if error.code == .connectionLost { return false }
            if error.refusal == .noNode, error.failedOperation == 1, seen == nil {
                try await ensurePath(path.parent ?? .root, as: .container)
                return try await replace(seen, with: text, at: path, while: grant)
            }
            guard [.noNode, .nodeExists, .badVersion].contains(error.refusal) else { throw error }
        }
        return true
    }
}
