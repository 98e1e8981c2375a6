import AviaryClient

extension ZooKeeper {
    /// The leader's clock in milliseconds since 1970, which all clients of an ensemble can agree
    /// on. Costs one transaction, which leaves no node behind.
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
