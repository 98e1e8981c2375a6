package import AviaryClient

extension ZooKeeper {
    /// Whether the server accepts a request of this length, not counting the chroot.
    ///
    /// A server does not report its `jute.maxbuffer`, but closes the connection when it receives a
    /// longer request. This method sends a read request of the given length; if the server closes
    /// the connection, the client reconnects automatically.
    package func acceptsRequest(byteCount: Int) async throws(ClientError) -> Bool {
        // The header, the path's length, its slash and the watch flag.
        let overhead = 14
        let name = String(repeating: "x", count: max(1, byteCount - overhead))
        do {
            _ = try await submit(.exists(Path.root / name)).value
            return true
        } catch {
            guard error.code == .connectionLost else { throw error }
            return false
        }
    }
}
