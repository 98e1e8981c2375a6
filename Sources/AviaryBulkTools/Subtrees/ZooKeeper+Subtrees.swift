package import AviaryClient

extension ZooKeeper {
    /// Like zkCli.sh's `deleteall`, deletes the last nodes first, in multis, and continues past those that fail.
    ///
    /// - Returns: whether all were deleted.
    package func delete(_ paths: [Path], batchSize: Int) async -> Bool {
        var isWhole = true
        await forEach(
            stride(from: paths.count, to: 0, by: -batchSize),
            request: { end -> Request<MultiResults>? in
                var multi = Multi()
                for path in paths[max(0, end - batchSize)..<end].reversed() { multi.delete(path) }
                return .multi(multi)
            },
            receive: { _, outcome in
                if case .failure = outcome { isWhole = false }
            })
        return isWhole
    }

    /// Like zkCli.sh's `setAcl -R`, reports the nodes that are refused, and continues past them.
    package func setACL(
        of paths: [Path], to acl: [ACL], version: Int32?, refused: (Path, ZooKeeperError) -> Void
    ) async throws(ClientError) {
        let byteCount = WriteDryRun.byteCount(of: acl)
        try await forEach(
            paths, byteCount: { _ in byteCount },
            request: { Request.setACL($0, acl, version: version) },
            receive: { path, outcome throws(ClientError) in
                guard case .failure(let error) = outcome else { return }
                guard let refusal = error.refusal else { throw error }
                refused(path, refusal)
            })
    }
}
