import AviaryClient

extension ZooKeeper {
    /// Creates a TTL node, or sets its data, which also renews it.
    ///
    /// - Parameter parents: nil if the parents must already exist.
    func putExpiring(
        _ path: Path, _ data: [UInt8], ttl: Duration, parents: Parents? = .container
    ) async throws(ClientError) {
        try await retrying(conflicts: [.nodeExists]) { () throws(ClientError) in
            do throws(ClientError) {
                try await setData(path, data)
            } catch {
                guard error.refusal == .noNode else { throw error }
                let create = { () async throws(ClientError) in
                    _ = try await self.create(path, data, mode: .persistentWithTTL, ttl: ttl)
                }
                if let parents { return try await withParents(of: path, parents, create) }
                try await create()
            }
        }
    }
}
