import AviaryClient

extension ZooKeeper {
    /// Whether the server reads a request of this length, not counting the chroot.
    ///
    /// A server does not report its `jute.maxbuffer`, but closes the connection at a longer request.
    /// This sends a read of that length; the client then reconnects by itself.
    func acceptsRequest(byteCount: Int) async throws(ClientError) -> Bool {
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
