import AviaryClient

extension ZooKeeper {
    /// The leader's clock, in milliseconds since 1970: by it all of an ensemble's clients can agree.
    /// Takes a transaction that leaves nothing behind.
    ///
    /// - Parameter parent: a node in which this client may create and delete.
    func leaderTime(in parent: Path) async throws(ClientError) -> Int64 {
        try await retrying { () throws(ClientError) in
            var multi = Multi()
            let path = parent / "now-\(ProtectionID())"
            let node = multi.create(path, mode: .ephemeral)
            multi.delete(path)
            return try await self.multi(multi)[node].stat.ctime
        }
    }
}
